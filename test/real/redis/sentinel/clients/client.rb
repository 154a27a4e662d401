# Writes a key for each line of its input, with redis-rb as a client of Sentinel.
#
# Usage: client.rb CA PORT...

require 'redis'

login = { username: 'jobs', password: 'PASSWORD' }
ca, *ports = ARGV
sentinels = ports.map { |port| { host: '127.0.0.1', port: port.to_i, **login } }
redis = Redis.new(url: 'redis://any', sentinels: sentinels, ssl: true, ssl_params: { ca_file: ca }, **login)

$stdout.sync = true
$stdin.each_line(chomp: true) do |key|
  begin
    redis.set(key, 'redis-rb')
  rescue Redis::BaseConnectionError
    sleep 0.2
    retry
  end
  puts "done #{key}"
end
