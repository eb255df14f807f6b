// Runs scripts for tests and fuzzers, against commands that hold no data.
#pragma once

#include <vector>

#include "services/keys/script/script.h"

namespace asterism::keys::script {

/// Its commands: `raw BYTES` replies with these bytes, `abort` fails, and any other replies with its words.
struct ScriptRig {
  resp::Protocol protocol = resp::Protocol::resp2;
  std::vector<BytesView> keys{}, arguments{};
  uint64_t budget = 100'000'000;
  uint64_t seed = 0;

  uint64_t used = 0;  // instructions of the last run
  int source_reads = 0;

  /// The reply in RESP, or the error after "stopped: ".
  Bytes eval(BytesView source) {
    const std::string name = name_of(source);
    uint64_t left = budget;
    const auto read_source = [&]() -> Result<Bytes> {
      ++source_reads;
      return Bytes(source);
    };
    Bytes out;
    resp::Reply reply(out, protocol);
    const Status outcome = run({.name = name,
                                .source = read_source,
                                .keys = keys,
                                .arguments = arguments,
                                .call = answer,
                                .instructions = left,
                                .seed = seed},
                               reply);
    used = budget - left;
    return outcome ? out : "stopped: " + outcome.error().message;
  }

  /// The values of the expression as texts with spaces between them, or the text of its error without the place.
  Bytes show(BytesView expression) {
    Bytes reply = eval(fmt::format(R"(
      local function join(ok, ...)
        if not ok then return (string.gsub(..., '^@?user_script:%d+: ', '')) end
        local texts = {{}}
        for i = 1, select('#', ...) do texts[i] = tostring((select(i, ...))) end
        return table.concat(texts, ' ')
      end
      return join(pcall(function() return {} end)))",
                                   expression));
    if (!reply.starts_with('$')) return reply;
    const size_t start = reply.find('\n') + 1;
    return reply.substr(start, reply.size() - start - 2);
  }

  static Status answer(std::span<const BytesView> command, resp::Reply& reply) {
    if (command[0] == "abort") return fail(ErrorCode::io, "the command failed");
    if (command[0] == "raw") {
      reply.buffer().append(command[1]);
      return {};
    }
    reply.array(command.size());
    for (const BytesView word : command) reply.bulk(word);
    return {};
  }
};

}  // namespace asterism::keys::script
