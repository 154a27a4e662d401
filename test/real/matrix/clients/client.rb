# redis-rb as a client of the matrix, with default settings. ../users.ts describes its input and output.
#
# Usage: client.rb plain|cluster|sentinel PORT...

require 'redis'

kind, *ports = ARGV
urls = ports.map { |port| "redis://127.0.0.1:#{port}" }
sentinels = ports.map { |port| { host: '127.0.0.1', port: port.to_i } }
options = {
  'plain' => { url: urls.first },
  'cluster' => { cluster: urls },
  'sentinel' => { url: 'redis://mymaster', sentinels: sentinels }
}.fetch(kind)

$stdout.sync = true
say = ->(line) { $stdout.write("#{line.tr("\n", ' ')}\n") }

long_lived = { 'old' => Redis.new(options) }
subscriber = Redis.new(options)
Thread.new do
  subscriber.subscribe('news') { |on| on.message { |_, message| say.call("heard #{message}") } }
rescue Redis::BaseConnectionError
  sleep 0.2
  retry
end

def overwrite(client, key)
  begin
    client.set(key, -1)
  rescue Redis::BaseError
    # The next write replaces this one.
  end
  client.set(key, 1)
end

def watch(client, key)
  client.watch(key) do
    client.get(key)
    client.multi { |to| to.incr(key) } or raise 'EXEC returned null'
  end
end

$stdin.each_line do |line|
  Thread.new(*line.split) do |part, key, form|
    client = part == 'new' ? Redis.new(options) : (long_lived[part] ||= Redis.new(options))
    commands = proc { |to| [to.get(key), to.publish('other', key), to.incr(key)] }
    case form
    when 'multi' then client.multi(&commands)
    when 'pipeline' then client.pipelined(&commands)
    when 'overwrite' then overwrite(client, key)
    when 'watch' then watch(client, key)
    else client.incr(key)
    end
    say.call("done #{key}")
  rescue StandardError => e
    say.call("failed #{key} #{e.class}: #{e.message}")
  ensure
    client&.close if part == 'new'
  end
end
