<?php
// Writes to the cluster in $REDRILL_URL until SIGTERM, and prints what the client experienced as JSON.
//
// usage: php write.php phpredis [tuned] [seldom]

// The pause between two writes.
$pauseUs = in_array("seldom", $argv) ? 100_000 : 20_000;
// A silent node is noticed after one second. 0 means `default_socket_timeout`, which is 60 s.
$timeoutS = in_array("tuned", $argv) ? 1 : 0;
$url = parse_url(getenv("REDRILL_URL"));
$isOver = false;
pcntl_async_signals(true);
pcntl_signal(SIGTERM, function () use (&$isOver) {
    $isOver = true;
});

$connect = fn() => new RedisCluster(null, ["{$url['host']}:{$url['port']}"], $timeoutS, $timeoutS);
[$client, $writes, $errors, $gap, $last] = [$connect(), 0, [], 0, microtime(true)];
for ($number = 1; !$isOver; $number++) {
    try {
        if ($client->set("php:$number", $number)) {
            [$writes, $gap, $last] = [$writes + 1, max($gap, microtime(true) - $last), microtime(true)];
        }
    } catch (RedisClusterException $error) {
        $errors[] = substr($error->getMessage(), 0, 40);
    }
    usleep($pauseUs);
}
$kinds = array_values(array_unique($errors));
echo json_encode(["writes" => $writes, "errors" => count($errors), "kinds" => $kinds, "longest_gap_s" => round($gap, 2)]), "\n";
