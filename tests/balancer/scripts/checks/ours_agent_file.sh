# The number in a file changes a server's weight, or takes it down.
# shellcheck shell=bash
serve <<C
backend b
  server weighted 127.0.0.1:8001 weight 10 agent-file $PWD/number -2 agent-inter 20
  server switched 127.0.0.1:8001 agent-file $PWD/number 0 agent-inter 20
C
states() {
  api show stat | awk -F, '$1 == "b" && $2 != "BACKEND" { printf "%s %s;", $18 ~ /^DOWN/ ? "down" : "up", $19 }'
}
are() { [ "$(states)" = "$1" ]; }
expect() { until_true are "$1"; states; echo; }
expect 'up 10;up 1;'
echo 3 >number; expect 'up 4;down 1;'
echo 99 >number; expect 'up 0;down 1;'
rm number; expect 'up 10;up 1;'
finish
#> up 10;up 1;
#> up 4;down 1;
#> up 0;down 1;
#> up 10;up 1;
