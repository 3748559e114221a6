# Texts that scripts read, where HAProxy's differ: a check says that the file is valid, and keys are sorted.
# shellcheck shell=bash
serve <<'X'
backend t
  stick-table type string size 9 store gpc0
X
"$HAPROXY" -c -f haproxy.cfg 2>&1
api 'set table t key /b data.gpc0 2; set table t key /a data.gpc0 1; show table t' | grep -o 'key=.*'
api nonsense | sed -n 1p
#> Configuration file is valid
#> key=/a use=0 exp=0 shard=0 gpc0=1
#> key=/b use=0 exp=0 shard=0 gpc0=2
#> Unknown command. These commands are similar:
