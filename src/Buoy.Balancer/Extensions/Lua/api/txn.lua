-- TXN with its fetches, converters, HTTP, channels and replies, and Map. Each acts on the current stream.
local native = ...
local fail, class = native.fail, native.class

local function samples(is_converter, as_text)
  local run = is_converter and native.convert or native.fetch
  return setmetatable({}, {__index = function(self, method)
    local name = native.sample_name(method, is_converter)
    self[method] = name and function(_, ...) return (run(name, as_text, ...)) end
    return rawget(self, method)
  end})
end

-- What transactions and applets have in common.
native.stream = class {
  f = samples(false, false), sf = samples(false, true), c = samples(true, false), sc = samples(true, true),
  get_var = native.get_var, set_var = native.set_var, unset_var = native.unset_var,
  get_priv = native.get_priv, set_priv = native.set_priv,
}

local http = {}
for side, is_response in pairs {req = false, res = true} do
  http[side .. "_get_headers"] = function() return native.headers(is_response) end
  http[side .. "_add_header"] = function(_, name, value) return native.add_header(is_response, name, value) end
  http[side .. "_set_header"] = function(_, name, value) return native.add_header(is_response, name, value, true) end
  http[side .. "_del_header"] = function(_, name) native.del_header(is_response, name) end
  for _, part in ipairs {"header", "value"} do
    http[side .. "_rep_" .. part] = function(_, name, regex, text)
      native.rewrite(is_response, part, text, name, regex)
    end
  end
end
for _, part in ipairs {"method", "path", "query", "uri"} do
  http["req_set_" .. part] = function(_, text) return native.rewrite(false, part, text) end
end
function http:res_set_status(status, reason) native.rewrite(true, "status", reason or native.reason(status), status) end

local Channel = native.refuse(class {}, "Channel", "forward")
function Channel:is_resp() return self.response end
function Channel:input() return #native.buffer(self.response) end
function Channel:may_recv() return select(2, native.buffer(self.response)) ~= false end
function Channel:is_full()
  local bytes, _, size = native.buffer(self.response)
  return #bytes >= size
end

-- Nothing is forwarded while rules run.
function Channel:output() return 0 end
Channel.get_in_len, Channel.get_out_len = Channel.input, Channel.output

-- Waits, within the inspect delay, until `enough` holds of the bytes from the offset on.
local function peek(channel, offset, length, enough)
  while true do
    local bytes, patience = native.buffer(channel.response)
    bytes = bytes:sub((offset or 0) < 0 and offset or (offset or 0) + 1):sub(1, length or -1)
    if #bytes == length or enough(bytes) then return bytes end
    if not patience then return bytes ~= "" and bytes or nil end
    native.pause(patience, true)
  end
end
function Channel:data(offset, length)
  return peek(self, offset, length, function(bytes) return not length and bytes ~= "" end)
end
function Channel:line(offset, length)
  local bytes = peek(self, offset, length, function(bytes) return bytes:find("\n", 1, true) end)
  return bytes and bytes:match("^[^\n]*\n?")
end
function Channel:dup() return (native.buffer(self.response)) end

function Channel:set(text, offset, length)
  local bytes = native.buffer(self.response)
  offset = (offset or 0) < 0 and math.max(0, #bytes + offset) or offset or 0
  if offset > #bytes then fail("offset out of range") end
  local rest = (length or -1) < 0 and "" or bytes:sub(offset + length + 1)
  return native.set_buffer(self.response, bytes:sub(1, offset) .. text .. rest) and #text or -1
end
function Channel:insert(text, offset) return self:set(text, offset, 0) end
function Channel:prepend(text) return self:set(text, 0, 0) end
function Channel:append(text) return self:set(text, self:input(), 0) end
function Channel:remove(offset, length)
  local before = self:input()
  self:set("", offset, length)
  return before - self:input()
end
local function consume(channel, bytes)
  channel:remove(0, #(bytes or ""))
  return bytes
end
function Channel:get() return consume(self, self:data()) end
function Channel:getline() return consume(self, self:line()) end
function Channel:send(text)
  if not self.response then fail("'Channel.send' is not supported yet towards the server: use 'prepend'") end
  return native.send(text)
end

-- Calls f(name, value) for a table of headers whose values are strings, or lists that count from 0 or 1.
function native.each_header(headers, f)
  for name, values in pairs(headers or {}) do
    if type(values) ~= "table" then values = {values} end
    for i = values[0] and 0 or 1, #values do f(name, values[i]) end
  end
end

local Reply = class {}
function Reply:set_status(status, reason)
  status = math.tointeger(tonumber(status))
  if not status or status < 100 or status > 599 then return false end
  self.status, self.reason = status, reason
  return true
end
function Reply:add_header(name, value)
  self.headers[name] = self.headers[name] or {}
  table.insert(self.headers[name], value .. "")
  return true
end
function Reply:del_header(name) self.headers[name] = nil end
function Reply:set_body(body) self.body = body end
native.Reply = Reply

local TXN = {http = http}
TXN.req, TXN.res = setmetatable({response = false}, Channel), setmetatable({response = true}, Channel)
for name, member in pairs(native.stream) do TXN[name] = member end
native.register("api", "TXN", class(TXN))

function TXN:reply(given)
  given = given or {}
  local reply = setmetatable({status = 200, headers = {}, body = given.body}, Reply)
  reply:set_status(given.status or 200, given.reason)
  native.each_header(given.headers, function(name, value) reply:add_header(name, value) end)
  return reply
end

function TXN:done(reply)
  if type(reply) == "table" and native.is_http() then
    reply = TXN:reply(reply)

    -- An invalid header must fail before the reply replaces a server's response.
    native.header_lines(reply.headers)
    local body = reply.status ~= 204 and reply.status ~= 304 and tostring(reply.body or "") or ""
    native.reply(reply.status, reply.reason or native.reason(reply.status), body)
    native.each_header(reply.headers, function(name, value) native.add_header(true, name, value) end)
    native.del_header(true, "transfer-encoding")
    if reply.status ~= 204 then native.add_header(true, "content-length", #body, true) end
  end
  core.done(act.ABORT)
end

function TXN:log(level, text) native.log(level, text, true) end
function TXN:deflog(text) native.log(core.info, text, true) end
for name, level in pairs(native.levels) do TXN[name] = function(_, text) native.log(level, text, true) end end
for setting in ("loglevel tos mark fc_tos fc_mark priority_class priority_offset"):gmatch("%S+") do
  TXN["set_" .. setting] = function(_, number) native.adjust(setting, number) end
end

Map = class {}
for method in ("str beg sub dir dom end reg ip int"):gmatch("%S+") do
  Map[method], Map["_" .. method] = method, method
end
function Map:lookup(key) return native.convert(self.converter, false, key, self.file) end
function Map:slookup(key) return native.convert(self.converter, true, key, self.file) end
function Map.new(file, method)
  local map = setmetatable({file = file, converter = "map_" .. (method or "str")}, Map)

  -- The first lookup reads the file.
  map:lookup("")
  return map
end
