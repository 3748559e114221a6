-- AppletTCP and AppletHTTP, for services and commands. An HTTP applet writes an HTTP/1.1 response.
local native = ...
local _ENV = native.globals
local fail, class, await, expect = native.fail, native.class, native.await, native.expect

local function has_room() return native.applet_write("") or nil end
local function write(bytes)
  if not native.applet_write(bytes) then await(nil, has_room) end
end

local Applet = setmetatable(class {}, native.stream)

local function read(applet, count, is_line, timeout)
  if applet.expects_continue and not applet.framing then write("HTTP/1.1 100 Continue\r\n\r\n") end
  applet.expects_continue = nil
  applet.reader = applet.reader or native.reader()
  applet.reader.fill = function() return await(timeout, native.applet_read) end
  local data, is_whole = applet.reader:read(count and count >= 0 and count or nil, is_line)
  return (data ~= "" or is_whole or applet.reader.ended == "closed") and data or nil
end
function Applet:getline() return read(self, nil, true) end
function Applet:receive(count, timeout) return read(self, tonumber(count or ""), false, timeout) end
function Applet:try_receive() return read(self, nil, false, 0) end
function Applet:send(data)
  write(data)
  return #tostring(data)
end

local Http = setmetatable(class {}, Applet)
function Http:set_status(status, reason) return self.reply:set_status(status, reason) end
function Http:add_header(name, value) return self.reply:add_header(name, value) end

function Http:start_response()
  if self.framing then fail("the response has been started already") end
  local status, reason = self.reply.status, self.reply.reason or native.reason(self.reply.status)
  if string.find(reason, "%c") then fail("the reason has a control character") end
  local lines, seen = native.header_lines(self.reply.headers, {["transfer-encoding"] = true})
  if not lines then fail(seen) end
  self.framing = (self.method == "HEAD" or status == 204 or status == 304) and "none"
    or (seen["content-length"] or self.version == "HTTP/1.0") and "plain" or "chunked"
  if self.framing == "chunked" then lines = lines .. "transfer-encoding: chunked\r\n" end
  write(("HTTP/1.1 %d %s\r\n%s\r\n"):format(status, reason, lines))
end

function Http:send(data)
  if not self.framing then fail("'send' needs 'start_response' first") end
  data = expect(data, "string")
  if data ~= "" and self.framing ~= "none" then
    write(self.framing == "chunked" and ("%x\r\n"):format(#data) .. data .. "\r\n" or data)
  end
  return #data
end

local function serve_http(service, request, arrived)
  local method, target, version, lines = request:match("^(%S+) (.-) (%S+)\r\n(.*)")
  local path, query = target:gsub("^%a+://[^/]*", ""):match("^([^?]*)%??(.*)")
  local headers = native.parse_headers(lines)
  local applet = setmetatable({
    method = method, path = path, qs = query, headers = headers,
    version = ({ version, "HTTP/2.0", "HTTP/3.0" })[native.stream.f:fc_http_major()],
    length = tonumber(headers["content-length"] and headers["content-length"][0] or arrived),
    expects_continue = headers.expect and version ~= "HTTP/1.0",
    reply = setmetatable({status = 200, headers = {}}, native.Reply),
  }, Http)
  service(applet)
  if not applet.framing then
    local where = debug.getinfo(service, "S")
    error(("%s:%d: the service has not called 'start_response'"):format(where.short_src, where.linedefined), 0)
  end
  if applet.framing == "chunked" then write("0\r\n\r\n") end
end

function core.register_service(name, mode, service)
  expect(service, "function")
  if mode ~= "http" and mode ~= "tcp" then fail(("a service's mode is 'http' or 'tcp', not '%s'"):format(mode)) end
  native.register(mode .. " service", name, function(request, arrived)
    if request then serve_http(service, request, arrived) else service(setmetatable({}, Applet)) end
  end)
end

function core.register_cli(path, usage, command)
  expect(usage, "string")
  expect(command, "function")
  native.register("command", table.concat(path, " "), function(...) command(setmetatable({}, Applet), ...) end)
end
