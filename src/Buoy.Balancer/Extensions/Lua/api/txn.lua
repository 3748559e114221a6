-- TXN with its fetches, converters, HTTP, channels and replies, and Map. Each acts on the current stream.
local native = ...
local _ENV = native.globals
local fail, class, expect = native.fail, native.class, native.expect

local function samples(is_converter, as_text)
  local run = is_converter and native.convert or native.fetch
  return setmetatable({}, {__index = function(self, method)
    if type(method) ~= "string" then return nil end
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

local Channel = class {}
function Channel:is_resp() return self.response end
function Channel:input() return (native.input(self.response)) end
function Channel:may_recv() return native.is_http() or select(2, native.buffer(self.response)) ~= false end
function Channel:is_full()
  local length, size = native.input(self.response)
  return length >= size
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
  text = expect(text, "string")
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

-- In HTTP mode the call is the script's error, which reading the buffer raises.
local function lacks(feature)
  native.buffer()
  native.fault(feature)
end
function Channel:forward() lacks("'Channel.forward' is not supported yet") end
function Channel:send(text)
  if not self.response then lacks("'Channel.send' is not supported yet towards the server: use 'prepend'") end
  return native.send(text)
end

local function text_of(value) return (type(value) == "string" or type(value) == "number") and tostring(value) or nil end

-- Calls f(name, value) for a table of headers whose values are strings, or lists that count from 0 or 1.
-- Like HAProxy, it skips anything else.
function native.each_header(headers, f)
  for name, values in next, type(headers) == "table" and headers or {} do
    if type(values) ~= "table" then values = {values} end
    for i = values[0] and 0 or 1, #values do
      if type(name) == "string" and text_of(values[i]) then f(name, text_of(values[i])) end
    end
  end
end

local Reply = class {}
function Reply:set_status(status, reason)
  status = math.tointeger(expect(status, "number"))
  if not status or status < 100 or status > 599 then return false end
  self.status, self.reason = status, reason
  return true
end
function Reply:add_header(name, value)
  name, value = expect(name, "string"), expect(value, "string")
  self.headers[name] = self.headers[name] or {}
  table.insert(self.headers[name], value)
  return true
end
function Reply:del_header(name)
  self.headers[expect(name, "string")] = nil
  return true
end
function Reply:set_body(body)
  self.body = body
  return true
end
native.Reply = Reply

local TXN = {}
TXN.req, TXN.res = setmetatable({response = false}, Channel), setmetatable({response = true}, Channel)
for name, member in pairs(native.stream) do TXN[name] = member end

function TXN:reply(given)
  given = type(given) == "table" and given or {}
  local status = math.tointeger(tonumber(given.status) or 200) or 0
  local reason = text_of(given.reason) or native.reason(status)
  local reply = setmetatable({status = status, reason = reason, headers = {}, body = text_of(given.body)}, Reply)
  native.each_header(given.headers, function(name, value) reply:add_header(name, value) end)
  return reply
end

local function write_reply(reply)
  local body = reply.status ~= 204 and reply.status ~= 304 and reply.body or ""
  local fields = {}
  local function add(name, value) table.move({name, value}, 1, 2, #fields + 1, fields) end
  native.each_header(reply.headers, function(name, value)
    if name:lower() ~= "content-length" and name:lower() ~= "transfer-encoding" then add(name, value) end
  end)
  if reply.status ~= 204 then add("content-length", #body) end
  native.reply(reply.status, reply.reason or native.reason(reply.status), body, table.unpack(fields))
end

local yield, ERROR, ABORT = coroutine.yield, act.ERROR, act.ABORT
function TXN:done(reply)
  -- From here on the request ends, even if time or memory runs out before the reply is written.
  native.exit(ERROR)
  if type(reply) == "table" and native.is_http() then write_reply(TXN:reply(reply)) end
  native.exit(ABORT)
  yield(native)
end

function TXN:log(level, text) native.log(level, text, true) end
function TXN:deflog(text) native.log(core.info, text, true) end
for name, level in pairs(native.levels) do TXN[name] = function(_, text) native.log(level, text, true) end end
for setting in ("loglevel tos mark fc_tos fc_mark priority_class priority_offset"):gmatch("%S+") do
  TXN["set_" .. setting] = function(_, number) native.adjust(setting, number) end
end

-- Scripts test `txn.http` to learn the mode.
local HttpTXN = {http = http}
for name, member in pairs(TXN) do HttpTXN[name] = member end
native.register("api", "HTTP TXN", class(HttpTXN))
native.register("api", "TCP TXN", class(TXN))

local Map = class {}
_G.Map = Map
for method in ("str beg sub dir dom end reg regm ip int"):gmatch("%S+") do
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
