# shellcheck shell=bash disable=SC2154,SC2034,SC2317 # run.sh sets the variables and calls the functions
# docs/tutorial.md, word for word: each of its commands is typed, and each output that it shows must appear.
# kubectl is the real one. The API servers are pods.py.
page="$root/docs/tutorial.md" first=hapx-node01 second=hapx-node02
command -v kubectl >/dev/null || cannot "kubectl is not installed"
block() { # block SECTION NUMBER: an indented block of the page
  awk -v section="## $1" -v want="$2" '/^## / { on = index($0, section) == 1 }
    /^[^ ]/ { inside = 0 } on && /^    / { if (!inside++) n++; if (n == want) print substr($0, 5) }' "$page"
}
shows() { # shows SECTION NUMBER FILE: the file has each line of that block
  local line lines; lines="$(block "$1" "$2")"
  [ -n "$lines" ] || { say "section $1 has no block $2"; exit 1; }
  while IFS= read -r line; do
    grep -qF -- "$line" "$3" || { say "the tutorial shows, but the output lacks: $line"; exit 1; }
  done <<<"$lines"
}
status_shows() { on $first "crm status" | tee "$work/status"; shows "$1" "$2" "$work/status"; }
has_pods() { [ "$(wc -l <"$work/pods")" -gt "$1" ]; }
watch_continues() { # kubectl never reconnects, so new lines come over its first connection
  until_true 30 "the watch continues" has_pods $(($(wc -l <"$work/pods") + 5))
  say "client: $(tail -1 "$work/pods")"
}

for i in 1 2 3; do ip -n "$lan" addr add "192.168.4.2$i/27" dev lan; done
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=kubernetes -addext subjectAltName=DNS:kubernetes \
  -keyout "$work/server.key" -out "$work/server.crt" 2>/dev/null
ip netns exec "$lan" python3 "$root/tests/boot/pods.py" "$work" 192.168.4.2{1,2,3} >>"$work/servers" 2>&1 &
servers+=($!)
mkdir "$work/.kube"
cat >"$work/.kube/config" <<END
{"apiVersion": "v1", "kind": "Config", "current-context": "c", "users": [{"name": "c", "user": {"token": "t"}}],
 "clusters": [{"name": "c", "cluster": {"server": "https://192.168.4.21:6443",
   "certificate-authority": "$work/server.crt"}}],
 "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}]}
END

say "--- 1. Install, 2. Create the cluster"
# shellcheck source=/dev/null
. "$root/tests/boot/init.sh"
shows 2 2 "$work/init"
status_shows 2 5
answers || { say "$url does not respond"; exit 1; }
say "client: $url responds"

say "--- 3. Add the API servers"
for n in "${nodes[@]}"; do block 3 1 >>"$work/$n/root/etc/haproxy/haproxy.cfg"; say "$n: appended to haproxy.cfg"; done
on $first "haproxy -c -f /etc/haproxy/haproxy.cfg"
on $first "crm resource reload haproxy"

say "--- 4. Use kubectl"
say "client\$ $(block 4 1)"; touch "$work/pods"
ip netns exec "$lan" env -i HOME="$work" PATH="$PATH" sh -c "exec $(block 4 1)" >"$work/pods" 2>&1 & client=$!
watch_continues
says $first "Protected Connections" "crm status"

say "--- 5. Move the floating IP"
on $first "crm node standby hapx-node01"
status_shows 5 2
watch_continues
on $first "crm node online hapx-node01"
idle $first
[ "$(holder)" = $second ] || { say "the floating IP is on '$(holder)', expected $second"; exit 1; }

say "--- 6. Crash the active node"
cut_power $second
watch_continues
until_true 30 "crm status follows" inside $first "crm status | grep 'haproxy.*Started $first'"
says $first "$second was lost" "buoy history"
say "$second: the power is back"
restore_power $second
until_true 120 "both nodes are online" online
idle $first
[ "$(holder)" = $first ] || { say "the floating IP is on '$(holder)', expected $first"; exit 1; }
watch_continues

say "--- Next"
says $first "with address early" "buoy check"
say "all went well"; exit 0
