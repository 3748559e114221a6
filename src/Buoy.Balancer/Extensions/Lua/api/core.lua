-- The `core` and `act` objects of HAProxy's Lua API. `native` has the balancer's functions, and what these files share.
local native, thread = ...

-- These files have their own copy of the globals, because scripts overwrite names such as `type` and `table`.
native.globals = {}
for name, value in pairs(_G) do native.globals[name] = value end
local _ENV = native.globals
local yield, getinfo, pack, unpack, type = coroutine.yield, debug.getinfo, table.pack, table.unpack, type

-- Raises the script's error, at its own line. It is only for what HAProxy refuses too: see `native.fault` otherwise.
local function fail(message)
  local level = 2
  for frame in function() return getinfo(level, "S") end do
    if not frame.source:find("^=%[") and not frame.source:find("^=buoy:") then break end
    level = level + 1
  end
  error(message, level - 1)
end
native.fail = fail
setmetatable(native, {__close = function() fail(native[1]) end})

-- Strings and numbers are converted, as by Lua's own libraries.
function native.expect(value, wanted)
  if wanted == "string" and type(value) == "number" then return tostring(value) end
  if wanted == "number" then value = tonumber(value) or value end
  if type(value) ~= wanted then fail(("bad argument (%s expected, got %s)"):format(wanted, type(value))) end
  return value
end
local expect = native.expect

-- A function that Buoy lacks is nil, so a script that tests for it takes its fallback. See `LuaCall.NoteMissing`.
function native.lacks(class, title, names)
  local missing = {}
  for name in names:gmatch("%S+") do missing[name] = ("'%s.%s' is not supported yet"):format(title, name) end
  return setmetatable(class, {__index = function(_, name)
    if missing[name] then native.missing(missing[name], true) end
  end})
end

local classes = {}
function native.class(methods)
  methods.__index, classes[#classes + 1] = methods, methods
  return methods
end

-- A method that fails because it was called with a dot raises the script's error, not one of these files.
local function with_checked_self(name, method)
  local function blame_script(ok, ...)
    if not ok then fail(("'%s' needs its object: call it with a colon"):format(name)) end
    return ...
  end
  return function(self, ...)
    if type(self) == "table" and getmetatable(self) then return method(self, ...) end
    return blame_script(pcall(method, self, ...))
  end
end

-- The last of these files calls it, when all methods exist.
function native.finish_classes()
  for _, class in ipairs(classes) do
    for name, member in pairs(class) do
      local is_method = type(member) == "function" and debug.getlocal(member, 1) == "self"
      if is_method and not name:find("^__") then class[name] = with_checked_self(name, member) end
    end
  end
end

-- A wait passes through a script's own coroutines, up to the balancer. It may end early.
local function wait(ms, for_bytes)
  native.wait(ms, for_bytes)
  yield(native)
end
native.pause = wait

-- An error of these files must not vanish in a script's protected call.
local function noted(ok, ...)
  if not ok then native.caught((...)) end
  return ok, ...
end
local function noting(handler)
  expect(handler, "function")
  return function(problem)
    -- A native raises a noted fault again, and that would call this handler until the stack is full.
    pcall(native.caught, problem)
    return handler(problem)
  end
end

-- They have a chunk of their own: a script's error(text, 3) names their line, and must not look like one of the API.
_G.pcall, _G.xpcall = load([[
  local pcall, xpcall, noted, noting = ...
  return function(f, ...) return noted(pcall(f, ...)) end,
    function(f, handler, ...) return xpcall(f, noting(handler), ...) end
]], "=[pcall]")(pcall, xpcall, noted, noting)

local resume = coroutine.resume
local function pass_waits(co, ok, ...)
  if not ok or not rawequal((...), native) then return noted(ok, ...) end
  yield(...)
  return pass_waits(co, resume(co))
end
local function unwrap(co, ok, ...)
  if not ok and coroutine.status(co) == "dead" then coroutine.close(co) end
  if not ok then error((...), 0) end
  return ...
end
function coroutine.resume(co, ...) return pass_waits(co, resume(expect(co, "thread"), ...)) end
function coroutine.wrap(f)
  local co = coroutine.create(expect(f, "function"))
  return function(...) return unwrap(co, pass_waits(co, resume(co, ...))) end
end

-- Repeats an attempt until it gives something else than nil, or the time is over.
function native.await(ms, attempt, ...)
  local result = attempt(...)
  local deadline = result == nil and native.clock() + math.ceil(ms or 1 << 50)
  while result == nil and native.clock() < deadline do
    wait(deadline - native.clock())
    result = attempt(...)
  end
  return result
end

core = {silent = -1, emerg = 0, alert = 1, crit = 2, err = 3, warning = 4, notice = 5, info = 6, debug = 7}
core.thread = thread
act = {CONTINUE = 0, STOP = 1, YIELD = 2, ERROR = 3, DONE = 4, DENY = 5, ABORT = 6, INVALID = 7}
_G.core, _G.act = core, act
native.levels = {Alert = core.alert, Warning = core.warning, Info = core.info, Debug = core.debug}

function core.log(level, text) native.log(level, text) end
for name, level in pairs(native.levels) do core[name] = function(text) native.log(level, text) end end

function core.yield()
  if native.can_wait() then wait(0) end
end
function core.msleep(ms)
  if expect(ms, "number") > 0 then native.await(ms + 0, function() end) else wait(0) end
end
function core.sleep(seconds) core.msleep(expect(seconds, "number") * 1000) end
function core.wait(ms) wait(ms or math.maxinteger) end

function core.done(...)
  local code = ...
  native.exit(math.tointeger(tonumber(code) or 0) or act.CONTINUE)
  yield(native, ...)
end

-- A hint for HAProxy's scheduler. Tasks take equal turns here.
function core.set_nice(nice) expect(nice, "number") end

function core.now()
  local time = native.time()
  return {sec = time // 1000000, usec = time % 1000000}
end
for form in ("http imf rfc850 asctime"):gmatch("%S+") do core[form .. "_date"] = native.http_date end

function core.get_var(name) return native.get_var(nil, name) end

function core.tokenize(text, separators, skip_empty)
  text, separators = expect(text, "string"), expect(separators, "string")
  local tokens = {}
  local pattern = separators == "" and ".*" or "[^" .. separators:gsub("%W", "%%%0") .. "]*"
  for token in string.gmatch(text, pattern) do
    if token ~= "" or not skip_empty then tokens[#tokens + 1] = token end
  end
  return tokens
end

local Concat = native.class {dump = function(self) return table.concat(self) end}
Concat.__tostring = Concat.dump
function Concat:add(text) self[#self + 1] = expect(text, "string") end
function core.concat() return setmetatable({}, Concat) end

function core.parse_addr(text)
  local host, suffix = expect(text, "string"):match("^([^/]*)/?(.*)")
  local bytes = native.address(host)
  if not bytes then return nil end
  local bits, mask = suffix == "" and 128 or tonumber(suffix:match("^%d+$") or ""), ""
  for i = 1, bits and #bytes or 0 do
    mask = mask .. string.char(0xff00 >> math.max(0, math.min(8, bits - 8 * i + 8)) & 0xff)
  end
  mask = bits and mask or native.address(suffix)
  return mask and #mask == #bytes and {bytes = bytes, mask = mask} or nil
end

function core.match_addr(a, b)
  if type(a) ~= "table" or type(b) ~= "table" or #a.bytes ~= #b.bytes then return false end
  for i = 1, #a.bytes do
    if (a.bytes:byte(i) ~ b.bytes:byte(i)) & a.mask:byte(i) & b.mask:byte(i) ~= 0 then return false end
  end
  return true
end

local wake_times = setmetatable({}, {__mode = "k"})
function act.wake_time(ms, after_colon) wake_times[coroutine.running()] = after_colon or ms end

-- Of several results HAProxy takes the last. One that is no number does not undo a refusal before it.
local function code_of(first, ...)
  return select("#", ...) > 0 and code_of(...) or tonumber(first)
end

local rulesets = {["tcp-req"] = 1, ["tcp-res"] = 1, ["http-req"] = 1, ["http-res"] = 1, ["http-after-res"] = 1}
function core.register_action(name, places, action, count)
  expect(action, "function")
  local YIELD = act.YIELD
  local function run(...)
    local code = code_of(action(...))
    while code == YIELD do
      local co = coroutine.running()
      wait(wake_times[co] or 0)
      wake_times[co] = nil
      code = code_of(action(...))
    end
    return code
  end
  for _, place in pairs(expect(places, "table")) do
    if not rulesets[place] then
      fail(("'%s' is none of tcp-req, tcp-res, http-req, http-res and http-after-res"):format(place))
    end
    native.register(place .. " action", name, run, count)
  end
end

function core.register_fetches(name, f) native.register("fetch", name, expect(f, "function")) end
function core.register_converters(name, f) native.register("converter", name, expect(f, "function")) end

function core.register_task(f, ...)
  expect(f, "function")
  local arguments = pack(...)
  native.task(function() f(unpack(arguments, 1, arguments.n)) end)
end

local initializers = {}
function core.register_init(f)
  if not initializers then fail("'register_init' must be called while the file is loaded") end
  initializers[#initializers + 1] = expect(f, "function")
end
native.register("api", "init", function()
  for _, f in ipairs(initializers) do f() end
  initializers = nil
end)

native.lacks(core, "core", "register_filter get_patref disable_legacy_mailers use_native_mailers_config")
_G.CertCache = native.lacks({}, "CertCache", "set")
_G.filter = native.lacks({CONTINUE = 1, WAIT = 0, ERROR = -1, FLT_CFG_FL_HTX = 1}, "filter",
  "register_data_filter unregister_data_filter wake_time")

local Regex = native.class {}
function Regex.new(pattern, has_case)
  local problem = native.regex_error(pattern, not expect(has_case, "boolean"))
  return not problem, problem or setmetatable({pattern = pattern, ignores_case = not has_case}, Regex)
end
function Regex:match(text) return native.regex_match(self.pattern, self.ignores_case, text) end
function Regex:exec(text) return (Regex.match(self, text)) end
_G.Regex = Regex

os.getenv = native.getenv
native.register("api", "prepend", function(pattern, kind) package[kind] = pattern .. ";" .. package[kind] end)

-- Lua's own searchers return the file that they have found, and a backup needs it.
for position = 2, #package.searchers do
  local search = package.searchers[position]
  package.searchers[position] = function(name)
    local loader, path = search(name)
    if path then native.module(path) end
    return loader, path
  end
end

-- Modules outside the system's directories are read as files of the configuration, so `buoy apply` carries them.
local system_path = ";" .. package.path .. ";"
table.insert(package.searchers, 2, function(name)
  for pattern in package.path:gmatch("[^;]+") do
    local path = pattern:gsub("%?", {["?"] = name:gsub("%.", "/")})
    if system_path:find(";" .. pattern .. ";", 1, true) then
      if package.searchpath(name, pattern) then return end
    else
      local source = native.source(path)
      if source then
        local chunk, problem = load(source, "@" .. path)
        return chunk or error(problem, 0), path
      end
    end
  end
end)

local file_searchers = {table.unpack(package.searchers, 2)}

-- Debian 12's HAProxy has Lua 5.3, so its users' modules are installed for that.
local old_files = {}
local function old_file(name)
  return old_files[name] or package.searchpath(name, ((package.path .. ";" .. package.cpath):gsub("5%.4", "5.3")))
end
table.insert(package.searchers, function(name)
  local old = old_file(name)
  local problem = old and ("'%s' is for Lua 5.3: install that module for Lua 5.4"):format(old)

  if problem then native.missing(problem, false) end
  return problem
end)

-- A chroot will hide the modules that a function requires when it runs. So each that a script or one of its modules
-- names is read before. It runs only when it is required.
local named = {}
local function keep_modules(source)
  for name in source:gmatch("require[%s(,]*[\"'%[]+([%w_.-]+)[\"'%]]") do
    if not named[name] then
      named[name], old_files[name] = true, old_file(name)
      for _, search in ipairs(file_searchers) do
        local is_valid, loader, path = pcall(search, name)
        if is_valid and type(loader) == "function" then
          package.preload[name] = package.preload[name] or function() return loader(name, path) end
          keep_modules(path:find("%.lua$") and native.source(path) or "")
          break
        end
      end
    end
  end
end
native.register("api", "keep modules", keep_modules)
