# Writes to the cluster in $REDRILL_NODES until SIGTERM, and prints what the client experienced as JSON.
#
# usage: ruby write.rb redis-rb [tuned] [seldom]

require "json"
require "redis"

# The pause between two writes.
PAUSE_S = ARGV.include?("seldom") ? 0.1 : 0.02

over = false
trap("TERM") { over = true }
tuned = ARGV.include?("tuned")
# A silent node is noticed after one second.
settings = tuned ? { timeout: 1, reconnect_attempts: 0 } : {}
nodes = ENV.fetch("REDRILL_NODES").split(",").map { |address| "redis://#{address}" }
client = nil
writes, errors, gap, last = 0, [], 0, Time.now
(1..).each do |number|
  break if over

  begin
    client ||= Redis.new(cluster: nodes, **settings)
    client.set("ruby:#{number}", number)
    writes, gap, last = writes + 1, [gap, Time.now - last].max, Time.now
  rescue Redis::BaseError => e
    errors << e.class.name
    # After a timeout the library keeps its map of the slots, so only a new client finds the new master. It asks
    # only the first node of its list if that one is silent.
    if tuned && e.is_a?(Redis::TimeoutError)
      client&.close
      client = nil
      nodes.rotate!
    end
  end
  sleep PAUSE_S
end
puts JSON.generate(writes: writes, errors: errors.size, kinds: errors.uniq.sort, longest_gap_s: gap.round(2))
