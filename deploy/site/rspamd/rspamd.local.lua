-- Who may write a domain of the site into From, and what is signed. Murder's
-- socketmap knows the domains, who may use an address, and the keys.

local rspamd_tcp = require "rspamd_tcp"
local rspamd_util = require "rspamd_util"

local MAP = "/run/site/for-rspamd/map"
local MAP_TIMEOUT_S = 5
local AUTHORS_MAX = 16
local NAME = "murder"

-- The value, or false if there is none, or nil if that is not known.
local function look_up(task, map, key)
  local ok, link = rspamd_tcp.connect_sync({
    task = task, host = MAP, port = 1, timeout = MAP_TIMEOUT_S,
  })
  if not ok then
    return nil
  end
  local request, reply = map .. " " .. key, ""
  local size, text, part
  ok = link:write(#request .. ":" .. request .. ",")
  while ok and not (size and #text > tonumber(size)) do
    ok, part = link:read_once()
    reply = reply .. (ok and tostring(part) or "")
    size, text = reply:match("^(%d+):(.*)")
  end
  link:close()
  if ok and text:match("^NOTFOUND") then
    return false
  end
  return ok and text:match("^OK (.*),$") or nil
end

local function domain_of(address)
  return (address:match("@([^@]*)$") or ""):lower():gsub("%.+$", "")
end

-- All that a mail program might take for an author; and the author, if the
-- header is plain enough to have exactly one.
local function authors_of(task)
  local all, parsed, seen = {}, {}, {}
  local fields = task:get_header_full("From") or {}
  local function add(address)
    if not seen[address:lower()] then
      seen[address:lower()] = true
      table.insert(all, address)
    end
  end
  for _, field in ipairs(fields) do
    local value = field.value or ""
    for _, one in ipairs(rspamd_util.parse_mail_address(
        value, task:get_mempool()) or {}) do
      table.insert(parsed, one.addr or "")
      add(one.addr or "")
    end
    local bare = value:gsub("\\.", ""):gsub('"[^"]*"', '""'):gsub("%s*@%s*", "@")
    for word in bare:gmatch("[^%s<>()%[%],;:]+") do
      if word:find("@", 1, true) then
        add(word)
      end
    end
  end
  return all, #fields == 1 and #parsed == 1 and parsed[1] or nil
end

-- Those of the addresses that are in the site's domains, or nil.
local function own_among(task, addresses)
  local own = {}
  for _, address in ipairs(addresses) do
    local domain = domain_of(address)
    local hosted = domain ~= "" and look_up(task, "domains", domain)
    if hosted == nil then
      return nil
    elseif hosted then
      table.insert(own, address)
    end
  end
  return own
end

local function may_use(task, login, address)
  local users = look_up(task, "senders", address)
  if not users then
    return users
  end
  return (", " .. users:lower() .. ", "):find(", " .. login:lower() .. ", ",
      1, true) ~= nil
end

local function sign(task, domain)
  local selector, key = (look_up(task, "dkim", domain) or ""):match(
      "^(%S+) (%S+)$")
  return key and rspamd_plugins.dkim.sign(task, {
    domain = domain, selector = selector, rawkey = key,
  })
end

local function defer(task)
  task:set_pre_result("soft reject", "The sender cannot be checked now", NAME)
end

-- What a node has written is never refused, as nobody would hear of it.
local function judge_login(task, login, is_node, own, author)
  for _, address in ipairs(own) do
    local allowed = may_use(task, login, address)
    if allowed == nil then
      return defer(task)
    elseif not allowed then
      return task:set_pre_result(is_node and "no action" or "reject",
          "From has an address that this login may not use", NAME)
    end
  end
  if author and own[1] == author and not sign(task, (domain_of(author))) then
    return defer(task)
  end
  task:set_pre_result("no action", "from a login", NAME)
end

local function judge_sender(task)
  local login = task:get_user()
  local is_node = tostring(task:get_request_header("MTA-Name")) == "nodes"
  if is_node and not login then
    return task:set_pre_result("no action", "passed on", NAME)
  end
  local authors, author = authors_of(task)
  if #authors > AUTHORS_MAX then
    return task:set_pre_result("reject", "From has too many addresses", NAME)
  end
  local own = own_among(task, authors)
  if not own then
    defer(task)
  elseif login then
    judge_login(task, login, is_node, own, author)
  else
    task:cache_set(NAME, own)
  end
end

local function is_within(name, domain)
  return name == domain or name:sub(-#domain - 1) == "." .. domain
end

-- The domains for which the message has passed DKIM or SPF.
local function proven_domains(task)
  local proven = {}
  local trace = task:get_symbol("DKIM_TRACE")
  for _, option in ipairs(trace and trace[1].options or {}) do
    proven[#proven + 1] = option:lower():match("^(.+):%+$")
  end
  local sender = (task:get_from({ "smtp", "orig" }) or {})[1]
  if task:has_symbol("R_SPF_ALLOW") then
    local domain = sender and sender.domain or ""
    table.insert(proven, (domain ~= "" and domain or task:get_helo() or ""):lower())
  end
  return proven
end

-- Anybody can write List-Id, so the list must prove its own domain.
local function is_vouched_for(task, own)
  local field = (task:get_header("List-Id") or ""):lower()
  local list = field:match("<([^<>]+)>%s*$") or field:match("^%s*(%S+)%s*$")
  local proven = proven_domains(task)
  for _, address in ipairs(own) do
    local found = false
    for _, domain in ipairs(proven) do
      found = found or is_within(domain, (domain_of(address)))
          or (list and is_within(list, domain))
    end
    if not found then
      return false
    end
  end
  return true
end

local function judge_outside(task)
  local own = task:cache_get(NAME)
  if not own then
    -- The lookups have run out of time, or a rule has failed.
    if not task:has_pre_result() then
      defer(task)
    end
    return
  elseif is_vouched_for(task, own) then
    return
  elseif task:has_symbol("R_SPF_DNSFAIL") or task:has_symbol("R_DKIM_TEMPFAIL") then
    return defer(task)
  end
  task:insert_result("MURDER_FORGED", 1.0, own[1])
  task:set_pre_result("add header", "forged sender", NAME)
end

-- Before rspamd's own prefilters, which may end a scan.
rspamd_config:register_symbol({
  name = "MURDER_SENDER", type = "prefilter", priority = 100,
  flags = "coro,empty", callback = judge_sender,
})
rspamd_config:register_symbol({
  name = "MURDER_FORGED", type = "postfilter", priority = 10, score = 0.0,
  flags = "empty", callback = judge_outside,
})
