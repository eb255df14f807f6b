#include "services/keys/redis/activity.h"

#include "services/keys/redis/client.h"

namespace asterism::keys {

/// The arguments of a request as far as they are shown, without passwords.
static std::vector<Bytes> shown_arguments(BytesView request, size_t count_max, size_t bytes_max) {
  std::vector<BytesView> arguments;
  resp::unpack(request, arguments);
  const bool is_secret = is_word(arguments[0], "auth") || is_word(arguments[0], "hello");
  std::vector<Bytes> shown;
  for (const BytesView each : arguments) {
    if (shown.size() + 1 == count_max && arguments.size() > count_max) {
      shown.push_back(fmt::format("... ({} more arguments)", arguments.size() - shown.size()));
      break;
    }
    const bool is_hidden = is_secret && !shown.empty();
    shown.emplace_back(is_hidden ? "(redacted)" : each.substr(0, bytes_max));
    if (!is_hidden && each.size() > bytes_max)
      shown.back() += fmt::format("... ({} more bytes)", each.size() - bytes_max);
  }
  return shown;
}

void ClientActivity::note(Client& client, std::span<const Command* const> commands, std::optional<Duration> took) {
  if (commands.empty()) return;
  const Duration each = took.value_or(0s) / std::ssize(commands);
  for (const Command* command : commands) {
    Totals& of_command = totals[command];
    ++of_command.calls;
    of_command.time += each;
  }
  if (took && slower_than_us >= 0 && *took / 1us >= slower_than_us) note_slow(client, *took);
  if (!monitored_until) return;
  for (size_t i = 0; i < commands.size(); ++i) note_monitored(client, client.link.requests()[i]);
  if (client.server.context.executor.now() < *monitored_until) return;
  monitored_until.reset();
  monitored = {};
  monitored_bytes = 0;
}

void ClientActivity::note_slow(Client& client, Duration took) {
  constexpr size_t arguments_shown = 32, bytes_shown = 128;
  const WallTime now = client.server.context.clock.wall_now();
  // One slow commit delays all its commands, and an entry for each would slow a busy node further.
  if (!slow.empty() && std::abs(now.us - slow.front().at.us) < slower_than_us && took < 2 * last_slow_) return;
  last_slow_ = took;
  Entry& entry = slow.emplace_front(Entry{.at = now, .reply = {}});
  resp::Reply reply(entry.reply, resp::Protocol::resp2);
  reply.array(6);
  reply.count(client.server.unique_id(slow_count++));
  reply.integer(entry.at.us / 1'000'000);
  reply.integer(took / 1us);
  const std::vector<Bytes> arguments = shown_arguments(client.link.requests().front(), arguments_shown, bytes_shown);
  reply.array(arguments.size());
  for (const Bytes& argument : arguments) reply.bulk(argument);
  reply.bulk(client.link.stream().remote_address().to_string());
  reply.bulk(client.name);
  slow.resize(std::min(slow.size(), slow_entries));
}

static void append_quoted(std::string& line, BytesView text) {
  constexpr BytesView escaped = "\\\"\n\r\t\a\b", letters = "\\\"nrtab";
  line += " \"";
  for (const char byte : text) {
    if (const size_t at = escaped.find(byte); at != BytesView::npos)
      line += {'\\', letters[at]};
    else if (byte >= ' ' && byte <= '~')
      line += byte;
    else
      line += fmt::format("\\x{:02x}", static_cast<uint8_t>(byte));
  }
  line += '"';
}

void ClientActivity::note_monitored(Client& client, BytesView request) {
  constexpr size_t arguments_shown = 128, bytes_shown = 1024;
  const WallTime at = client.server.context.clock.wall_now();
  std::string line = fmt::format("+{}.{:06} [{} {}]", at.us / 1'000'000, at.us % 1'000'000, client.database,
                                 client.link.stream().remote_address().to_string());
  for (const Bytes& argument : shown_arguments(request, arguments_shown, bytes_shown)) append_quoted(line, argument);
  monitored_bytes += monitored.emplace_back(Entry{.at = at, .reply = line + "\r\n"}).reply.size();
  ++monitored_count;
  for (; monitored_bytes > monitored_bytes_max; monitored.pop_front())
    monitored_bytes -= monitored.front().reply.size();
}

}  // namespace asterism::keys
