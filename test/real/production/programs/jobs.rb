# ruby jobs.rb NAME PAUSE_MS: see ../load.ts. SETTING is the code that connects the client.
require 'sidekiq'

$stdout.sync = true
url = ENV['REDIS_URL']
Sidekiq.configure_server { |config| eval(ENV['SETTING']) }
Sidekiq.configure_client { |config| eval(ENV['SETTING']) }

class Job
  include Sidekiq::Job

  def perform(n)
    print "done #{n}\n"
  end
end

unless Sidekiq.server?
  (0..).each do |n|
    begin
      Job.perform_async(n)
      puts "ok #{n}"
    rescue StandardError => error
      puts "failed #{n} #{error}"
    end
    sleep ARGV[1].to_i / 1000.0
  end
end
