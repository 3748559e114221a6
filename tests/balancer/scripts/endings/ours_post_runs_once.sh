# A request on a reused connection that is not idempotent: it runs once if its server reads it and closes, and is
# repeated after a reset or if it meets the close of the idle connection. All are logged. An idempotent one may be
# repeated whenever the close comes. With "http-reuse never", a POST gets its client's connection also after a stall.
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/endings/lib.bash"
mortal; certificate
end_second_requests 1.1 never
#> 1.1 keep die POST: 502, run 1, logged 502
#> 1.1 keep reset PATCH: 502, run 2, logged -1 502
#> 1.1 last close POST: 200, run 1, logged -1 200
#> 1.1 keep die PUT: 502, run 2, logged 502
#> 1.1 stall close POST: 200, run 1, logged -1 200
