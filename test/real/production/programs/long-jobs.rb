# Jobs that are still running at a shutdown. With arguments, this adds a job for each.
require 'sidekiq'

class LongJob
  include Sidekiq::Job
  sidekiq_options queue: 'long'

  def perform(name)
    Sidekiq.redis { |redis| redis.sadd('running', name) }
    sleep
  end
end

ARGV.each { |name| LongJob.perform_async(name) } unless Sidekiq.server?
