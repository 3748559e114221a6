-- core.tcp, and the buffered reader that applets use too.
local native = ...
local _ENV = native.globals
local fail, class, await, expect = native.fail, native.class, native.await, native.expect

-- `fill` gives more bytes, false at their end, or nil after a time-out. `ended` keeps which it was.
local Reader = class {}
function native.reader(fill) return setmetatable({fill = fill, bytes = "", at = 1}, Reader) end

-- Up to `count` bytes, or up to a line's end. The second result is false if the bytes ended first.
function Reader:read(count, is_line)
  local parts, left = {}, count or 1 << 50
  while left > 0 do
    if self.at > #self.bytes then
      local more = self.fill()
      if not more then
        self.ended = more == nil and "timeout" or "closed"
        return table.concat(parts), false
      end
      self.bytes, self.at = more, 1
    end
    local line_end = is_line and self.bytes:find("\n", self.at, true)
    local part = self.bytes:sub(self.at, math.min(line_end or #self.bytes, self.at + left - 1))
    parts[#parts + 1], self.at, left = part, self.at + #part, line_end and 0 or left - #part
  end
  return table.concat(parts), true
end

-- Without `settimeout` only the connect has a time limit.
local CONNECT_MS = 5000
local Socket = class {}
function core.tcp() return setmetatable({}, Socket) end

-- Another task may close the socket during a wait.
local function if_open(socket, attempt, id, ...) return socket.id == id and attempt(id, ...) end

function Socket:close()
  if self.id then native.socket_close(self.id) end
  self.id = nil
end
Socket.__gc, Socket.__close = Socket.close, Socket.close

function native.split_address(text)
  text = text:gsub("^stream%+", ""):gsub("^ipv?[46]?@", ""):gsub("^tcp[46]?@", "")
  text = text:gsub("^unix@", ""):gsub("^uxst@", ""):gsub("^abns@", "\0")
  if text:find("^[/%z]") then return text, 0 end
  local host, port = text:match("^%[(.*)%]:?(%d*)$")
  if not host then host, port = text:match("^(.*):(%d*)$") end
  return host or text, tonumber(port or "")
end

function native.connect(socket, address, port, tls, host)
  if socket.id then fail("connect: the socket is connected already") end
  address = expect(address, "string")
  local target, own_port = native.split_address(address)
  if port and address:find(":.*:") and native.address(address) then target, own_port = address, nil end
  port = own_port or tonumber(port or "")
  if address:find("^[%w+]+@") and not target:find("^[/%z]") and not native.address(target) then
    native.fault(("connect: the address '%s' is not supported yet"):format(address))
  end
  if not port then fail("connect: port missing or out of range") end
  if port < 0 or port > 65535 then return nil, "Can't connect" end
  local id = native.socket_open(target, port, tls, host)
  socket.id, socket.peer = id, (target:find(":") and "[%s]:%d" or "%s:%d"):format(target, port)
  socket.reader = native.reader(function() return await(socket.timeout, if_open, socket, native.socket_read, id) end)
  local limit = socket.timeout == nil and CONNECT_MS or socket.timeout
  if await(limit, if_open, socket, native.socket_connected, id) then return 1 end
  socket:close()
  return nil, "Can't connect"
end
function Socket:connect(address, port) return native.connect(self, address, port, false) end
function Socket:connect_ssl(address, port) return native.connect(self, address, port, true) end

function Socket:settimeout(seconds)
  if expect(seconds, "number") < 0 then fail("settimeout: cannot set negative values") end
  self.timeout = seconds + 0 > 0 and seconds * 1000
  return 1
end

function Socket:send(data, first, last)
  data = string.sub(expect(data, "string"), first or 1, last or -1)
  return self.id and await(self.timeout, if_open, self, native.socket_write, self.id, data) and #data or -1
end

function Socket:receive(pattern, prefix)
  if not pattern or pattern == "" then pattern = "*l" end
  pattern = tonumber(pattern) or pattern:match("^%*?([al])") or fail("Unsupported pattern.")
  if not self.id then return nil, "connection closed." end
  local data, is_whole = self.reader:read(tonumber(pattern), pattern == "l")
  if self.reader.ended == "timeout" then self:close() end
  if data == "" and not is_whole then return nil, "connection closed." end
  return (prefix or "") .. (pattern == "l" and data:gsub("\r?\n$", "") or data)
end

function Socket:getpeername() return self.id and self.peer end
function Socket:getsockname() return self.id and native.socket_name(self.id) end

-- It exists for LuaSocket's libraries, and has no effect in HAProxy either.
function Socket:setoption() end
