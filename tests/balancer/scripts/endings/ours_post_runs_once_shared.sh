# RealTime: a POST gets a shared connection only within half a second of its last use.
# As ours_post_runs_once.sh, with shared connections, and with HTTP/2 too.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
mortal; certificate
end_second_requests 1.1 safe
end_second_requests 2 safe
#> 1.1 keep die POST: 502, run 1, logged 502
#> 1.1 keep reset PATCH: 502, run 2, logged -1 502
#> 1.1 last close POST: 200, run 1, logged -1 200
#> 1.1 keep die PUT: 502, run 2, logged 502
#> 1.1 stall close POST: 200, run 1, logged -1 200
#> 2 keep die POST: 502, run 1, logged 502
#> 2 keep reset PATCH: 502, run 2, logged -1 502
#> 2 last close POST: 200, run 1, logged -1 200
#> 2 keep die PUT: 502, run 2, logged 502
#> 2 stall close POST: 200, run 1, logged -1 200
