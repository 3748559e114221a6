# A socket without "level" may change lists and tables. With "level user" it changes nothing and shows no secrets.
# shellcheck shell=bash
touch list map
serve "stats socket $PWD/operator\nstats socket $PWD/user level user\nset-var proc.a str(b)" <<'X'
backend t
  stick-table type string size 9 store gpc0
  http-request deny if { path,map(map) -m str -f list }
X
ask() { socat -t 30 - "./$1" <<<"$2"; }
lowest() { # lowest COMMAND…: counts the lowest levels that may run them
  for command; do
    for level in user operator admin; do
      [ $level = admin ] || ask $level "$command" | grep -q 'Permission denied' || break
    done
    echo "$level"
  done | uniq -c | xargs
}
lowest {add,del,clear,prepare,commit}' '{'acl list a','map map a b'} 'set map map a c' {clear,set,show}' table t key k'
lowest 'get var proc.a' 'set ssl '{tls-key,ocsp-response} 'show '{startup-logs,cache,tls-keys,'ssl cert','events r'}
lowest 'show '{table,threads,events,'ssl sni',map,stat}
lowest 'set server t/s weight 1' 'dump ssl cert a' 'set var proc.a str(c)'
ask user 'show table t' | grep .
ask operator 'show table t' | grep -o key=k
#> 14 operator
#> 8 operator
#> 6 user
#> 3 admin
#> # table: t, type: string, size:9, used:1
#> # entries are shown from level operator on
#> key=k
