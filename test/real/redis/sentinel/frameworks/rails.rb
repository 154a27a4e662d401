# Rails's cache. Each line of the input is an action and a name.

require 'active_support'
require 'active_support/cache'

config = Struct.new(:cache_store).new
eval(File.read('production.rb'))
store, options = config.cache_store
# A busy machine needs longer timeouts.
cache = ActiveSupport::Cache.lookup_store(store, options.merge(read_timeout: 120, write_timeout: 120))

$stdout.sync = true
$stdin.each_line(chomp: true) do |line|
  action, name = line.split
  key = "rails:#{name}"
  is_done =
    case action
    when 'store' then cache.write(key, [name])
    when 'find' then cache.read(key) == [name]
    when 'clear' then cache.clear && !cache.exist?(key)
    when 'replica' then Redis.new(options.merge(role: :slave)).exists?(key)
    end
  abort "failed: #{line}" unless is_done
  puts "done #{line}"
end
