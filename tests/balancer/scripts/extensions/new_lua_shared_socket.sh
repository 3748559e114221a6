# shellcheck shell=bash
# A task that waits in "receive" wakes although another one has sent on that socket, or has closed it.
# Needs: liblua5.4-0
socat TCP-LISTEN:9000,bind=127.0.0.1,fork,reuseaddr PIPE &
until_true eval "ss -Hltn | grep -q ':9000 '"
cat >a.lua <<'END'
core.register_action("try", {"http-req"}, function(txn)
  local socket, began, got = core.tcp()
  socket:connect("127.0.0.1", 9000)
  core.register_task(function() began = true; got = socket:receive("*l") or "closed" end)
  repeat core.msleep(10) until began
  if txn.f:path() == "/send" then socket:send("echo\n") else socket:close() end
  for _ = 1, 300 do if not got then core.msleep(10) end end
  txn:done {status = 200, body = (got or "still waits") .. "\n"}
end)
END
serve '  lua-load a.lua' <<END
listen b
  bind 127.0.0.1:8002
  http-request lua.try
END
get 127.0.0.1:8002/send
get 127.0.0.1:8002/close
#> echo
#> closed
