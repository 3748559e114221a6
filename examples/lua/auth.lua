-- Asks another service who the client is. Other requests are served meanwhile.
core.register_action("authenticate", {"http-req"}, function(txn, url)
  local headers = {authorization = {txn.sf:req_fhdr("authorization")}}
  local response = core.httpclient():get {url = url, headers = headers, timeout = 5000}
  if response.status == 200 then txn:set_var("txn.user", response.headers["x-user"][0]) end
end, 1)

core.register_service("hello", "http", function(applet)
  applet:set_status(200)
  applet:add_header("content-type", "text/plain")
  applet:start_response()
  applet:send("Hello, " .. applet:get_var("txn.user") .. "\n")
end)
