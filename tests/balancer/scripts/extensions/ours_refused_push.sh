# git gives up an upload that is refused without a body. Over HTTP/2 it then waits for another frame.
# Needs: git fcgiwrap
# shellcheck shell=bash
# shellcheck source=lib.bash
. "$0/extensions/lib.bash"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a -keyout - >a.pem 2>/dev/null
export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1 no_proxy='*'
git init -q --bare origin; git -C origin config http.receivepack true
git init -q work; git -C work config core.compression 0; seq 400000 >work/file
git -C work add file; git -C work -c user.name=a -c user.email=a@a.test commit -qm a
/usr/sbin/fcgiwrap -s tcp:127.0.0.1:9001 2>/dev/null & listens 9001
serve <<X
fcgi-app git
  docroot $PWD
  path-info ^()(/.*)
  set-param SCRIPT_FILENAME $(git --exec-path)/git-http-backend
  set-param GIT_HTTP_EXPORT_ALL 1
listen git
  bind 127.0.0.1:8002 ssl crt a.pem alpn h2
  use-fcgi-app git
  server s 127.0.0.1:9001 proto fcgi
X
push() {
  timeout 30 git -C work -c http.sslVerify=false "$@" push https://127.0.0.1:8002/origin HEAD:refs/heads/a 2>said
  echo "exit $?"; grep -o 'HTTP 411' said
}
push
push -c http.postBuffer=10m
#> exit 1
#> HTTP 411
#> exit 0
