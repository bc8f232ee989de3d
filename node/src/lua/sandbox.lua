-- The globals that scripts see. This file runs once in each interpreter.
--
-- A replacement calls Lua's own function by its usual name, because error messages contain that name.

local host, loading_globals = ...
local globals, entries = _G, {}
local caught, charge = host.caught, host.charge
local collectgarbage, error, getmetatable, newproxy = collectgarbage, error, getmetatable, newproxy
local next, pairs, pcall, rawget, rawset, select = next, pairs, pcall, rawget, rawset, select
local setmetatable, tonumber, tostring = setmetatable, tonumber, tostring
local type, unpack, xpcall = type, unpack, xpcall

for _, name in pairs({ "dofile", "getfenv", "loadfile", "newproxy", "print", "setfenv" }) do
  globals[name] = nil
end

-- Read-only tables. Redis has a patch in Lua for them; we give scripts empty proxies.

local READ_ONLY = "Attempt to modify a readonly table"
local behind, proxies = {}, {}

local function refuse_write()
  error(READ_ONLY, 2)
end

local function refuse_read(_, name)
  error("Script attempted to access nonexistent global variable '" .. name .. "'", 2)
end

local function check_writable(t)
  if behind[t] then error(READ_ONLY, 0) end
end

local hidden = {}
behind[hidden] = {}
setmetatable(hidden, { __newindex = refuse_write, __metatable = hidden })

local function protect(t)
  if proxies[t] then return proxies[t] end
  local meta = { __index = t, __newindex = refuse_write, __metatable = hidden }
  local proxy = setmetatable({}, meta)
  behind[proxy], proxies[t] = t, proxy
  for name, value in pairs(t) do
    if type(value) == "table" then t[name] = protect(value) end
  end
  return proxy, meta
end

function globals.rawget(t, ...)
  return rawget(behind[t] or t, ...)
end

function globals.rawset(t, key, ...)
  check_writable(t)
  return rawset(t, entries.mark_key(key), ...)
end

function globals.setmetatable(t, ...)
  check_writable(t)
  return setmetatable(t, ...)
end

-- Numbers instead of addresses, and the order of keys. `key_order.rs` explains both.

local IS_OBJECT = { table = true, ["function"] = true, thread = true }
local numbers, count = setmetatable({}, { __mode = "k" }), 0
local sorts = false -- whether an object has been used as a key
local orders -- for `next`: the sorted keys of each table that it traverses
local unsorted -- the tables that `next` began to traverse before `sorts` was set

local function number_of(object)
  if not numbers[object] then
    count = count + 1
    numbers[object] = count
  end
  return numbers[object]
end

function entries.mark_key(key)
  if IS_OBJECT[type(key)] then
    number_of(key)
    sorts = true
  end
  return key
end

function entries.sorted_keys(t)
  if sorts then return (host.sort_keys(t, numbers)) end
end

function globals.tostring(...)
  local value, text = ..., tostring(...)
  if IS_OBJECT[type(value)] and not host.has_tostring(value) then
    return string.format("%s: 0x%012x", type(value), number_of(value))
  end
  return text
end

local function next_sorted(t, key)
  local order = orders[t]
  if key == nil or not order or not order.indexes[key] then
    -- The script may have removed `key` during the traversal.
    local keys, has_objects = host.sort_keys(t, numbers, key)
    order = { keys = keys, indexes = {}, is_unused = unsorted[t] and not has_objects }
    for index = 1, #keys do order.indexes[keys[index]] = index end
    orders[t] = order
  end
  if order.is_unused then return next(t, key) end
  for index = (order.indexes[key] or 0) + 1, #order.keys do
    local value = rawget(t, order.keys[index])
    if value ~= nil then return order.keys[index], value end
  end
  return nil
end

function globals.next(t, key)
  t = behind[t] or t
  if type(t) ~= "table" then return next(t) end
  if sorts then return next_sorted(t, key) end
  unsorted[t] = true
  return next(t, key)
end

function globals.pairs(...)
  local _, shown = pairs(...)
  local t, step = behind[shown] or shown, sorts and next_sorted or next
  return function(_, key) return step(t, key) end, shown, nil
end

function table.foreach(t, visit)
  for key, value in globals.pairs(t) do
    local result = visit(key, value)
    if result ~= nil then return result end
  end
end

-- Catching errors. See `errors.rs`. If the script was killed, `charge` raises the error again.

local function settle(is_ok, ...)
  if is_ok then return true, ... end
  local problem = caught((...))
  charge(100)
  return false, problem
end

local function with_text(is_ok, ...)
  if is_ok then return true, ... end
  local problem = ...
  return false, type(problem) == "table" and type(problem.err) == "string" and problem.err or problem
end

function globals.pcall(...)
  return with_text(settle(pcall(...)))
end

function globals.xpcall(body, handler)
  return settle(xpcall(body, function(problem)
    -- Lua calls no hook while it handles the error of a hook, so nothing could stop the handler.
    if host.is_interrupt(problem) then return problem end
    return handler(caught(problem))
  end))
end

function globals.load(read, name)
  local pieces = {}
  while true do
    local is_ok, piece = settle(pcall(read))
    if not is_ok then return nil, piece end
    if piece == nil or piece == "" then return loadstring(table.concat(pieces), name or "=(load)") end
    pieces[#pieces + 1] = piece
  end
end

-- For `gmatch` and `gsub` in `strings.rs`.

function entries.matches(text, pattern)
  local from = 0
  local function advance(after, ...)
    from = after
    return ...
  end
  return function() return advance(host.next_match(text, pattern, from)) end
end

function entries.replacement(with, ...)
  if type(with) == "function" then return settle(pcall(with, ...)) end
  return settle(pcall(function(key) return with[key] end, ...))
end

-- Work that the count of instructions does not show.

local create, resume, wrap = coroutine.create, coroutine.resume, coroutine.wrap
local insert, remove, sort = table.insert, table.remove, table.sort

function coroutine.resume(...)
  return settle(resume(...))
end

-- Each coroutine has its own count, and can end before its first hook.
function coroutine.create(...)
  charge(1000)
  return create(...)
end

function coroutine.wrap(...)
  charge(1000)
  return wrap(...)
end

-- Lua's functions overflow with larger indexes.
local function is_sane(index)
  return math.abs(tonumber(index) or 0) < 2 ^ 29
end

local function charge_shift(t, index)
  if not is_sane(index) then error("position out of bounds") end
  if type(t) == "table" and tonumber(index) and #t - index > 16 then charge(#t - index) end
end

function table.insert(t, ...)
  check_writable(t)
  if select("#", ...) > 1 then charge_shift(t, ...) end
  return insert(t, ...)
end

function table.remove(t, index)
  if index then charge_shift(t, index) end
  return remove(t, index)
end

function table.sort(t, is_less)
  if type(t) == "table" then charge(#t * 20) end
  return sort(t, is_less)
end

function globals.unpack(t, first, last)
  if not (is_sane(first) and is_sane(last)) then error("too many results to unpack") end
  return unpack(t, first, last)
end

-- One instruction can copy a long string. We count that by the garbage collections that it causes. They run as a
-- whole, because the progress of an incremental one depends on addresses.
collectgarbage("setstepmul", 0)
getmetatable(newproxy(true)).__gc = function(last)
  newproxy(last)
  host.collected()
end

local FIXED_OPTIONS = { stop = 0, restart = 0, setpause = 200, setstepmul = 200 }

function globals.collectgarbage(option)
  return FIXED_OPTIONS[option] or collectgarbage(option)
end

-- Running code.

local function make_strict(t)
  local rest = setmetatable({ [host.KEY_MARKER] = entries.mark_key }, { __index = refuse_read })
  return setmetatable(t, { __index = rest })
end

local environment, environment_meta = protect(make_strict(globals))
make_strict(loading_globals.redis)
protect(make_strict(loading_globals))
getmetatable("").__metatable = protect({ __index = behind[string] })

local function describe(problem)
  problem = caught(problem)
  local position = host.position()
  if type(problem) == "table" then return { err = rawget(problem, "err"), position = position } end
  return { err = "ERR " .. globals.tostring(problem), position = position }
end

local function run(visible, body)
  environment_meta.__index, orders, unsorted = visible, {}, {}
  local is_ok, result = xpcall(body, describe)
  globals.KEYS, globals.ARGV, orders, unsorted = nil
  return is_ok, result
end

function entries.run_script(script, keys, arguments)
  -- Unlike a function, a script cannot keep an object for its next run.
  numbers, count, sorts = {}, 0, false
  globals.KEYS, globals.ARGV = keys, arguments
  return run(globals, script)
end

function entries.run_function(callback, keys, arguments)
  return run(globals, function() return callback(keys, arguments) end)
end

function entries.run_library(library)
  return run(loading_globals, library)
end

return environment, entries
