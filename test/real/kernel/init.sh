# Process 1 of the guest. It runs each line of the serial console, and then prints the exit code.
[ $$ = 1 ] || exit 2
export PATH=/bin HOME=/tmp
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
mount -t tmpfs tmp /tmp
ip link set lo mtu 1500 up
ulimit -n 65536
stty -echo -icanon

# guest.ts sets TYPE, the file system, and PORT.
attach() { mount -t $TYPE /dev/vdc /data; }
dkvs() { node /dkvs/bin/dkvs.mjs "$@"; }
ask() { redis-cli --raw -p $PORT "$@"; }
is_alive() { [ -e /proc/$NODE/exe ]; }
has_ended() { ! is_alive; }
is_ready() { ask dbsize 2>&- | grep -q '^[0-9]'; }
has_spare() { [ "$(stat -c %s /data/n1/wal-next 2>&-)" = 16777216 ]; }

# Repeats a command until it succeeds. Fails if the node ends before, or after a minute.
await() {
  for _ in $(seq 200); do
    "$@" && return
    is_alive || break
    sleep 0.3
  done
  "$@"
}

# The arguments are options of Node.js.
start() {
  node "$@" /dkvs/bin/dkvs.mjs serve --name n1 --cluster n1=127.0.0.1:$PORT --data /data/n1 > /tmp/log 2>&1 &
  NODE=$!
}
serve() { start "$@" && await is_ready; }
stop() { kill $NODE && wait $NODE; }
crash() { kill -9 $NODE 2>&-; wait $NODE 2>&-; true; }

# put FROM TO writes large values in turn to three keys. Each begins with its number.
put() {
  for i in $(seq $1 $2); do
    echo $i | cat - /dkvs/filler > /tmp/value
    [ "$(ask -x set large$((i % 3)) < /tmp/value)" = OK ] || return 1
    echo "ACK large$((i % 3)) $i"
  done
}

# count TIMES increments a counter. With -1, it continues until the node ends.
count() { ask -r $1 -i 0.1 incr count 2>&- | while read -r reply; do echo "ACK count $reply"; done; }

fill_disk() {
  for size in 64M 8M 1M 64K 4K; do
    while fallocate -l $size /data/other$((others += 1)) 2>&-; do :; done
  done
  ! cat /bin/node >> /data/other1 2>&-
}

# Copies the files to the transfer disk, each at a whole MiB. Direct I/O spares the emulated processor.
export_files() {
  at=0
  find /data -type f -exec stat -c '%s %n' {} + | while read -r size file; do
    dd if="$file" of=/dev/vdd bs=1M seek=$at iflag=direct oflag=direct conv=notrunc,sync status=none || exit 1
    echo "$at $size ${file#/data/}"
    at=$((at + size / 1048576 + 1))
  done
}

echo '@@END 0'
while :; do
  # `read` would lose a part of the line if the node ended meanwhile.
  line=$(head -n 1)
  command eval "$line" < /dev/null
  code=$?
  [ $code = 0 ] || tail -n 8 /tmp/log
  echo "@@END $code"
done
