-- Proxy, Server, Listener, StickTable and server events. Changes are commands of the runtime API.
local native = ...
local _ENV = native.globals
local class = native.class
local FRONTEND, BACKEND, SERVER, LISTENER = 0, 1, 2, 3

for name in ("set_map del_map add_acl del_acl"):gmatch("%S+") do
  core[name] = function(file, key, value) native.patterns(name, file, key, value) end
end

function core.get_info()
  local info = native.info()

  -- `show info` keeps the misspelling of older HAProxy versions.
  info.TotalSplicedBytesOut = info.TotalSplicdedBytesOut
  return info
end

local function change(...) return (native.change(...) or native.await(nil, native.change_response)):match("[^\n]+") end

local Server = class {}
local function path(server) return server.proxy.name .. "/" .. server.name end
function Server:get_name() return self.name end
function Server:get_puid() return self.puid end
function Server:get_proxy() return self.proxy end
function Server:is_backup() return self.backup end
function Server:is_dynamic() return self.dynamic end
function Server:get_addr() return native.server_address(self.index) end
function Server:get_stats() return native.stats(self.proxy.index, SERVER, self.puid) end
function Server:is_draining()
  local stats = self:get_stats()
  return stats and (stats.uweight == 0 or stats.status:find("^DRAIN") ~= nil)
end
function Server:get_rid()
  return self.dynamic and native.fault("'Server.get_rid' is not supported yet for a server that was added") or 0
end
function Server:tracking()
  if not self.track then return nil end
  local backend, name = self.track:match("^(.*)/(.*)")
  return (backend and core.backends[backend] or self.proxy).servers[name or self.track]
end
function Server:get_trackers()
  local trackers = {}
  for _, backend in pairs(core.backends) do
    for _, server in pairs(backend.servers) do
      local tracked = server:tracking()
      if tracked and tracked.index == self.index then trackers[#trackers + 1] = server end
    end
  end
  return trackers
end
for name, column in pairs {cur_sess = "scur", pend_conn = "qcur", maxconn = "slim", weight = "uweight"} do
  Server["get_" .. name] = function(self)
    local stats = self:get_stats()
    return stats and (stats[column] or 0)
  end
end

function Server:set_weight(weight) return change("set", "server", path(self), "weight", weight) end
function Server:set_maxconn(count) return change("set", "maxconn", "server", path(self), count) end
function Server:shut_sess() change("shutdown", "sessions", "server", path(self)) end
function Server:set_addr(address, port)
  return change("set", "server", path(self), "addr", address, table.unpack(port and {"port", port} or {}))
end
for _, state in ipairs {"drain", "maint", "ready"} do
  Server["set_" .. state] = function(self) change("set", "server", path(self), "state", state) end
end
for prefix, kind in pairs {check = "health", agent = "agent"} do
  for _, verb in ipairs {"enable", "disable"} do
    Server[prefix .. "_" .. verb] = function(self) change(verb, kind, path(self)) end
  end
  for name, state in pairs {up = "up", down = "down", nolb = prefix == "check" and "stopping" or nil} do
    Server[prefix .. "_force_" .. name] = function(self) change("set", "server", path(self), kind, state) end
  end
end

local StickTable = class {}
function StickTable:lookup(key) return native.table_lookup(self.name, key) end
function StickTable:dump(filters)
  local words = {}
  for _, f in ipairs(native.expect(filters or {}, "table")) do
    table.move({"data." .. f[1], f[2] or "", math.tointeger(f[3]) or f[3] or ""}, 1, 3, #words + 1, words)
  end
  return native.table_dump(self.name, table.unpack(words))
end
function StickTable:info() return native.table_info(self.name) end

local Listener = class {}
function Listener:get_stats() return native.stats(self.proxy.index, LISTENER, self.id) or {} end

local Proxy = native.lacks(class {}, "Proxy", "get_mailers")
function Proxy:get_name() return self.name end
function Proxy:get_uuid() return self.uuid end
function Proxy:get_mode() return self.mode end
function Proxy:get_cap() return self.front and (self.back and "proxy" or "frontend") or "backend" end
function Proxy:get_stats() return native.stats(self.index, self.back and BACKEND or FRONTEND, 0) end
function Proxy:get_srv_act() return self:get_stats().act or 0 end
function Proxy:get_srv_bck() return self:get_stats().bck or 0 end
for name, verb in pairs {pause = "disable", resume = "enable", stop = "shutdown"} do
  Proxy[name] = function(self) change(verb, "frontend", self.name) end
end
function Proxy:shut_bcksess()
  for _, server in pairs(self.servers) do
    if server.backup then server:shut_sess() end
  end
end

-- A table by name, whose `pairs` keeps the order of the configuration.
local function in_order(items)
  local list = {}
  for _, item in pairs(items) do list[#list + 1] = item end
  table.sort(list, function(a, b) return a.index < b.index end)
  return setmetatable(items, {__pairs = function()
    local i = 0
    return function()
      i = i + 1
      return list[i] and list[i].name, list[i]
    end
  end})
end

-- The runtime API adds and removes servers.
function Proxy:__index(key)
  if key ~= "servers" then return Proxy[key] end
  local version = native.servers_version(self.index)
  if self.version ~= version then
    local servers = native.servers(self.index)
    for _, server in pairs(servers) do setmetatable(server, Server).proxy = self end
    self.known_servers, self.version = in_order(servers), version
  end
  return self.known_servers
end

core.register_init(function()
  local all, frontends, backends = {}, {}, {}
  for _, proxy in pairs(native.proxies()) do
    setmetatable(proxy, Proxy).listeners = {}
    for name, id in pairs(proxy.binds) do proxy.listeners[name] = setmetatable({proxy = proxy, id = id}, Listener) end
    proxy.stktable = proxy.has_table and setmetatable({name = proxy.name}, StickTable) or nil
    if proxy.front then frontends[proxy.name] = proxy end
    if proxy.back then backends[proxy.name] = proxy end
    all[proxy.name] = backends[proxy.name] or proxy
  end
  core.proxies, core.frontends, core.backends = in_order(all), in_order(frontends), in_order(backends)
end)

local Subscription, subscriptions = class {}, {}
function Subscription:unsub() subscriptions[self] = nil end

-- Each subscription gets its events in order, in a task of its own.
local function deliver(subscription)
  while subscription[1] and subscriptions[subscription] do
    local event = subscription[1]
    local ok, problem = pcall(subscription.handler, event.type, event, subscription, event.when)
    if not ok then core.Alert("Lua event handler: " .. tostring(problem)) end
    table.remove(subscription, 1)
  end
end

local function dispatch()
  while true do
    local event = native.await(nil, native.next_event)
    event.reference, event.when = core.backends[event.proxy_name].servers[event.name], os.time()
    for s in pairs(subscriptions) do
      local is_its_server = not s.server or s.server == event.proxy_name .. "/" .. event.name
      if is_its_server and (s.types.SERVER or s.types[event.type]) then
        s[#s + 1] = event
        if #s == 1 then core.register_task(deliver, s) end
      end
    end
  end
end

local known = {SERVER = true, SERVER_ADD = true, SERVER_DEL = true, SERVER_UP = true, SERVER_DOWN = true}
local function subscribe(types, handler, server)
  local s = setmetatable({types = {}, handler = native.expect(handler, "function"), server = server}, Subscription)
  for _, name in ipairs(types) do
    s.types[name] = known[name] or native.fault(("the event '%s' is not supported yet"):format(name))
  end
  subscriptions[s] = true
  if native.subscribe() then core.register_task(dispatch) end
  return s
end
function core.event_sub(types, handler) return subscribe(types, handler) end
function Server:event_sub(types, handler) return subscribe(types, handler, path(self)) end

native.finish_classes()
