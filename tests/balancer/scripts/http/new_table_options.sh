# brates-factor, recv-only, write-to and shards, between two peers.
# shellcheck shell=bash
peers() { cat <<X
peers p
  shards 3
  peer A 127.0.0.1:9001
  peer B 127.0.0.1:9002 shard 2
  table t type string size 1k store gpt0,gpc0,conn_cur $1
backend numbers
  stick-table type integer size 1k peers p store gpc0
backend addresses
  stick-table type ip size 1k peers p store gpc0
backend copy
  stick-table type string size 1k store gpt0,gpc0
X
}
{ listen 8003 "localpeer B\nstats socket $PWD/b"; peers 'recv-only write-to copy'; } >b.cfg
"${OTHER:-$HAPROXY}" -db -f b.cfg 2>>log &
up 8003
serve 'localpeer A' <<X
$(peers)
frontend bytes
  bind 127.0.0.1:8002
  stick-table type ip size 1k brates-factor 1000 store bytes_in_rate(1h)
  http-request track-sc0 src
  http-request return
X
entries() { # entries SOCKET TABLE: the key and the fields of each
  socat - "./$1" <<<"show table $2" | sed -n 's/.*key=\([^ ]*\) use=[0-9]* exp=[0-9]*/\1/p' | sorted
}
for n in 1 2 3 4 5 6 7 8; do
  api "set table p/t key k$n data.gpt0 1 data.gpc0 2 data.conn_cur 3; set table numbers key $n data.gpc0 1"
  api set table addresses key 192.0.2.$n data.gpc0 1
done
for table in p/t numbers addresses; do entries sock $table | sed 's/.*shard=\(.\).*/\1/' | xargs; done
has_its_shard() { [ "$(entries b p/t)" = "$(entries sock p/t | grep shard=2)" ]; }
until_true has_its_shard; entries b p/t; entries b copy
get 127.0.0.1:8002; idle; api set table bytes key 192.0.2.1 data.bytes_in_rate 5000; entries sock bytes
for option in 'write-to none' 'write-to numbers' 'brates-factor 1025'; do
  { listen 8001 'localpeer A'; peers "$option"; } >bad; "$HAPROXY" -c -f bad >>log 2>&1; echo "$option: $?"
done
#> 1 2 3 1 3 2 1 3
#> 1 2 3 2 3 1 1 3
#> 1 2 3 2 3 3 2 3
#> k2 shard=2 gpt0=1 gpc0=2 conn_cur=3
#> k6 shard=2 gpt0=1 gpc0=2 conn_cur=3
#> k2 shard=0 gpt0=1 gpc0=0
#> k6 shard=0 gpt0=1 gpc0=0
#> 127.0.0.1 shard=0 bytes_in_rate(3600000)=1000
#> 192.0.2.1 shard=0 bytes_in_rate(3600000)=5000000
#> write-to none: 1
#> write-to numbers: 1
#> brates-factor 1025: 1
