# Adds a job for each line of its input, with the settings of docs/from-redis/job-queues.md.
# With the argument `standalone`, it also retries after LOADING, that mode's refusal.

require './jobs'

$stdout.sync = true
$stdin.each_line(chomp: true) do |to|
  begin
    MailJob.perform_async(to)
  rescue Redis::BaseConnectionError
    sleep 0.2
    retry
  rescue Redis::CommandError => e
    raise unless ARGV == ['standalone'] && e.message.start_with?('LOADING')

    sleep 0.2
    retry
  end
  puts "done #{to}"
end
