-- Who may write a domain of the site into From, and what is signed. Murder's
-- socketmap knows the domains, who may use an address, and the keys.

local rspamd_tcp = require "rspamd_tcp"
local rspamd_util = require "rspamd_util"

local MAP = "/run/site/for-rspamd/map"
local MAP_TIMEOUT_S = 5
local AUTHORS_MAX = 16
local FROM_BYTES_MAX = 2048  -- Postfix shows a filter only the start of a field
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

-- Those of the addresses that are in the site's domains, or nil.
local function own_among(task, addresses, with_subdomains)
  local own = {}
  for _, address in ipairs(addresses) do
    local domain, hosted = domain_of(address), false
    while hosted == false and domain ~= "" do
      hosted = look_up(task, "domains", domain)
      domain = with_subdomains and domain:match("%.(.*)") or ""
    end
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
  if not authors then
    return task:set_pre_result("reject",
        "From is too long, or has too many addresses", NAME)
  end
  -- A login's mail passes SPF, which DMARC also accepts for a subdomain.
  local own = own_among(task, authors, login ~= nil)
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

local function is_for_srs_address(task)
  for _, recipient in ipairs(task:get_recipients("smtp") or {}) do
    if (recipient.user or ""):lower():find("^srs[01][=+-]") then
      return true
    end
  end
  return false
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
  local is_vouched = is_vouched_for(task, own)
  if is_for_srs_address(task)
      and (not is_vouched or task:get_metric_action() == "add header") then
    -- It would leave the site without passing a Junk folder.
    return task:set_pre_result("reject", "Spam is not passed on", NAME)
  elseif is_vouched then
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
