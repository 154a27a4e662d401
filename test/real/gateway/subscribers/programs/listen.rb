# Ruby clients that hear their own numbers. ../listeners.ts describes the output.
#
# Usage: listen.rb URL PAUSE_MS redis-rb|action-cable

require 'redis'

url, pause_ms, library = ARGV
# The timeout of docs/from-redis/clients.md.
SETTINGS = { url: url, timeout: 15 }.freeze
CHANNEL = "#{library}:numbers".freeze
CONFIRMATIONS = Queue.new
$stdout.sync = true
Thread.abort_on_exception = true

def show(stream, number) = $stdout.write("#{stream} #{number}\n")

def redis_rb
  Thread.new do
    Redis.new(SETTINGS).subscribe(CHANNEL) do |on|
      on.subscribe { CONFIRMATIONS << true }
      on.message { |_, number| show('channel', number) }
    end
  end
  Thread.new do
    Redis.new(SETTINGS).psubscribe('redis-rb:n*') do |on|
      on.psubscribe { CONFIRMATIONS << true }
      on.pmessage { |_, _, number| show('pattern', number) }
    end
  end
  2.times { CONFIRMATIONS.pop }
  publisher = Redis.new(SETTINGS)
  ->(number) { publisher.publish(CHANNEL, number) }
end

# Subscribes as a channel's `stream_from` does.
def action_cable
  require 'logger'
  require 'active_support/all'
  require 'action_cable'
  server = ActionCable.server
  server.config.cable = { adapter: 'redis', **SETTINGS }.with_indifferent_access
  server.config.logger = Logger.new($stderr, level: :warn)
  server.pubsub.subscribe(CHANNEL, ->(number) { show('channel', number) }, -> { CONFIRMATIONS << true })
  CONFIRMATIONS.pop
  ->(number) { server.broadcast(CHANNEL, number) }
end

publish = library == 'redis-rb' ? redis_rb : action_cable
1.step do |number|
  publish.call(number)
  sleep pause_ms.to_f / 1000
end
