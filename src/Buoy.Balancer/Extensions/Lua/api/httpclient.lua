-- core.httpclient: one HTTP/1.1 request on a socket of its own.
local native = ...
local _ENV = native.globals
local fail = native.fail

-- Gives the lines, and a value for each lower-case name. Those that `omitted` names get no line.
-- Gives nil and an error if a header cannot be sent.
function native.header_lines(headers, omitted)
  local lines, seen, problem = {}, {}, nil
  native.each_header(headers, function(name, value)
    -- A key that was read from a file often has its line end still.
    value = value:gsub("\r?\n$", "")
    if not string.find(name, "^[%w!#$%%&'*+.^_`|~-]+$") or string.find(value, "[\r\n%z]") then
      problem = ("the header %q has an invalid name or value"):format(name)
    end
    name = string.lower(name)
    seen[name] = value
    if not (omitted and omitted[name]) then lines[#lines + 1] = name .. ": " .. value .. "\r\n" end
  end)
  if problem then return nil, problem end
  return table.concat(lines), seen
end

function native.parse_headers(lines)
  local headers = {}
  for line in lines:gmatch("[^\r\n]+") do
    local name, value = line:match("^([^:]+):[ \t]*(.*)")
    if name then
      name, value = name:lower(), value:match("^.*[^ \t]") or ""
      if headers[name] then table.insert(headers[name], value) else headers[name] = {[0] = value} end
    end
  end
  return headers
end

local function failure(status)
  return {status = status, reason = native.reason(status), headers = {}, body = native.page(status)}
end

local framing = {["content-length"] = true, ["transfer-encoding"] = true, connection = true}
-- Gives the response, or a status and whether the request may be repeated.
local function attempt(method, request)
  local url = native.expect(native.expect(request, "table").url, "string")
  local scheme, authority, target = url:match("^(%a+)://([^/?#]*)([^#]*)")
  if not scheme then fail(("invalid URL %q"):format(url)) end
  scheme, authority = scheme:lower(), authority:match("^.*@(.*)") or authority
  local timeout = request.timeout and math.max(0, native.expect(request.timeout, "number"))

  -- HAProxy sends such a request, and the server refuses it. An error would skip the script's own refusal.
  local lines, seen = native.header_lines(request.headers, framing)
  if not lines or url:find("[%c ]") or not scheme:find("^https?$") then return 400 end
  for name, value in pairs {host = authority, accept = "*/*", ["user-agent"] = "HAProxy"} do
    if not seen[name] then lines = name .. ": " .. value .. "\r\n" .. lines end
  end
  local body = tostring(request.body or "")
  if body ~= "" or method == "POST" or method == "PUT" then lines = lines .. "content-length: " .. #body .. "\r\n" end

  local socket <close> = core.tcp()
  local host, port = native.split_address(authority)
  if not request.dst and (host == "" or (port or 0) > 65535) then return 503 end
  local tls = scheme == "https"
  socket:settimeout((timeout or 5000) / 1000)
  if not native.connect(socket, request.dst or host, port or tls and 443 or 80, tls, host) then return 503, true end
  socket:settimeout((timeout or 0) / 1000)
  socket:send(("%s /%s HTTP/1.1\r\n%sconnection: close\r\n\r\n"):format(method, target:gsub("^/", ""), lines) .. body)

  local parts = {}
  repeat
    local part = native.await(socket.timeout or nil, native.socket_response, socket.id, method == "HEAD")
    if not part then
      local is_silent = #parts == 0 and not native.socket_read(socket.id)
      return part == nil and 504 or 502, is_silent and method ~= "POST"
    end
    parts[#parts + 1] = part
  until part == true
  local status, reason, fields = parts[1]:match("^(%d+) ([^\n]*)\n(.*)")
  return {status = tonumber(status), reason = reason, headers = native.parse_headers(fields),
    body = table.concat(parts, "", 2, #parts - 1)}
end

local RECONNECT_MS = 1000
local function send(method, request)
  for left = math.max(0, native.client_retries()), 0, -1 do
    local result, may_repeat = attempt(method, request)
    if type(result) == "table" then return result end
    if left == 0 or not may_repeat then return failure(result) end
    if result == 503 then core.msleep(RECONNECT_MS) end
  end
end

local Client = native.class {}
for method in ("get head put post delete"):gmatch("%S+") do
  Client[method] = function(_, request) return send(method:upper(), request) end
end
function core.httpclient() return setmetatable({}, Client) end
