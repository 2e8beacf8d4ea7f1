-- Who may write a domain of the site into From, and what is signed. Murder's
-- socketmap knows the domains, who may use an address, and the keys.

local lua_mime = require "lua_mime"
local rspamd_tcp = require "rspamd_tcp"
local rspamd_util = require "rspamd_util"

local MAP = "/run/site/for-rspamd/map"
local MAP_TIMEOUT_S = 5
local AUTHORS_MAX = 16
local FROM_BYTES_MAX = 2048  -- Postfix shows a filter only the start of a field
local NAME = "murder"
local UNPROVEN = "X-Murder-Unproven-From"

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

-- The address of a field that is a name and an address, which all programs read
-- alike. Only there may the name look like another address.
local function plain_address(value)
  local ending = '<([^%s"\\()<>@,;:]+@[%w.-]+)>%s*$'
  return value:match("^[^@]*" .. ending)
      or value:gsub("\\.", "\\"):match('^%s*"[^"]*"%s*' .. ending)
end

-- Programs disagree on where quotes and comments end, so this reads the text
-- with and without them.
local function each_possible_address(text, add)
  local comments
  text = text:gsub("\\[()\\]", "")
  repeat
    local joined = text:gsub('["\\]', ""):gsub("%s+", " ")
        :gsub(" ?([.@]) ?", "%1")
    for word in (text .. " " .. joined):gmatch('[^%s"<>()%[%],;:]+') do
      if word:find(".@.") then
        add(word)
      end
    end
    text, comments = text:gsub("%([^()]*%)", "")
  until comments == 0
end

-- All that a mail program might take for an author; and the author, if the
-- header has exactly one. Nothing if the header is too large.
local function authors_of(task)
  local all, parsed, seen, size = {}, {}, {}, 0
  local fields = task:get_header_full("From") or {}
  local function add(address)
    if not seen[address:lower()] then
      seen[address:lower()] = true
      table.insert(all, address)
    end
  end
  for _, field in ipairs(fields) do
    local value = field.value or ""
    size = size + #"From:" + #value
    if size > FROM_BYTES_MAX then
      return nil
    end
    for _, one in ipairs(rspamd_util.parse_mail_address(
        value, task:get_mempool()) or {}) do
      table.insert(parsed, one.addr or "")
      add(one.addr or "")
    end
    local plain = plain_address(value)
    if plain then
      add(plain)
    else
      each_possible_address(value, add)
      each_possible_address(field.decoded or "", add)
    end
  end
  return #all <= AUTHORS_MAX and all or nil,
      #fields == 1 and #parsed == 1 and parsed[1] or nil
end

-- Those of the addresses that are in a domain of the site or below one, each
-- with that domain; or nil. DMARC accepts the site's SPF for all of them.
local function own_among(task, addresses)
  local own = {}
  for _, address in ipairs(addresses) do
    local domain = domain_of(address)
    while domain ~= "" do
      local hosted = look_up(task, "domains", domain)
      if hosted == nil then
        return nil
      elseif hosted then
        table.insert(own, { address = address, domain = domain })
        break
      end
      domain = domain:match("%.(.*)") or ""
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
  for _, one in ipairs(own) do
    local allowed = may_use(task, login, one.address)
    if allowed == nil then
      return defer(task)
    elseif not allowed then
      return task:set_pre_result(is_node and "no action" or "reject",
          "From has an address that this login may not use", NAME)
    end
  end
  if own[1] and own[1].address == author and not sign(task, own[1].domain) then
    return defer(task)
  end
  task:set_pre_result("no action", "from a login", NAME)
end

local function judge_sender(task)
  local login = task:get_user()
  local is_node = tostring(task:get_request_header("MTA-Name")) == "nodes"
  if is_node and not login then
    -- With a sender in the site's domain, the site's SPF would vouch for From.
    if task:has_header(UNPROVEN) then
      task:set_milter_reply({ change_from = "<>" })
    end
    return task:set_pre_result("no action", "passed on", NAME)
  end
  local authors, author = authors_of(task)
  if not authors then
    return task:set_pre_result("reject",
        "From is too long, or has too many addresses", NAME)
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

local function any(list, holds)
  for _, item in ipairs(list) do
    if holds(item) then
      return true
    end
  end
  return false
end

-- Whether an author of the site is unproven, and whether one counts as forged.
-- Anybody can write List-Id, so a list must prove its own domain.
local function judge_authors(task, own)
  local proven = proven_domains(task)
  local field = (task:get_header("List-Id") or ""):lower()
  local list = field:match("<([^<>]+)>%s*$") or field:match("^%s*(%S+)%s*$")
  local by_list = list
      and any(proven, function(domain) return is_within(list, domain) end)
  local is_unproven, is_forged = false, false
  for _, author in ipairs(own) do
    if not any(proven, function(name) return is_within(name, author.domain) end)
    then
      is_unproven = true
      is_forged = is_forged
          or (not by_list and domain_of(author.address) == author.domain)
    end
  end
  return is_unproven, is_forged
end

-- An SRS address and a shared folder have no Junk folder. Nil: not known.
local function all_have_junk(task)
  for _, recipient in ipairs(task:get_recipients({ "smtp", "orig" }) or {}) do
    local address = recipient.addr or ""
    local lacks = address:lower():find("^srs[01][=+-]")
        or look_up(task, "folders", address)
    if lacks ~= false then
      return lacks and false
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
  end
  local is_unproven, is_forged = judge_authors(task, own)
  if is_forged and (task:has_symbol("R_SPF_DNSFAIL")
      or task:has_symbol("R_DKIM_TEMPFAIL")) then
    return defer(task)
  elseif is_forged or task:get_metric_action() == "add header" then
    local have_junk = all_have_junk(task)
    if have_junk == nil then
      return defer(task)
    elseif not have_junk then
      return task:set_pre_result("reject", "This address takes no spam", NAME)
    end
  end
  if is_forged then
    task:insert_result("MURDER_FORGED", 1.0, own[1].address)
    task:set_pre_result("add header", "forged sender", NAME)
  elseif is_unproven then
    lua_mime.modify_headers(task, { add = { [UNPROVEN] = {
      value = "yes", order = 1,
    } } })
  end
end

-- Before rspamd's own prefilters, which may end a scan.
rspamd_config:register_symbol({
  name = "MURDER_SENDER", type = "prefilter", priority = 100,
  flags = "coro,empty", callback = judge_sender,
})
rspamd_config:register_symbol({
  name = "MURDER_FORGED", type = "postfilter", priority = 10, score = 0.0,
  flags = "coro,empty", callback = judge_outside,
})
