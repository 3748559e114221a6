-- core.queue: values that streams and tasks of one Lua state pass to each other, first in, first out.
local native = ...
local _ENV = native.globals

local Queue = native.class {}
function core.queue() return setmetatable({first = 1, last = 0}, Queue) end

function Queue:size() return self.last - self.first + 1 end

function Queue:push(item)
  self[self.last + 1], self.last = item, self.last + 1
  if self.is_awaited then native.wake_readers() end
  self.is_awaited = false
  return true
end

function Queue:pop()
  if self.first > self.last then return nil end
  local item = self[self.first]
  self[self.first], self.first = nil, self.first + 1
  return item
end

function Queue:pop_wait()
  while self.first > self.last do
    self.is_awaited = true
    native.add_reader()
    native.pause(math.maxinteger)
  end
  return self:pop()
end
