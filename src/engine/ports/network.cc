#include "engine/ports/network.h"

#include "engine/base/parse_as.h"

namespace asterism {

std::string Address::to_string() const {
  return host.find(':') == std::string::npos ? fmt::format("{}:{}", host, port) : fmt::format("[{}]:{}", host, port);
}

std::optional<Address> Address::parse(std::string_view text, uint16_t default_port) {
  uint16_t port = default_port;
  const size_t colon = text.rfind(':');
  if (colon != text.npos && (text.find(':') == colon || text[colon - 1] == ']')) {
    port = parse_as<uint16_t>(text.substr(colon + 1)).value_or(0);
    if (port == 0) return std::nullopt;
    text = text.substr(0, colon);
  }
  if (text.starts_with('[') && text.ends_with(']')) text = text.substr(1, text.size() - 2);
  if (text.empty()) return std::nullopt;
  return Address{std::string(text), port};
}

void Stream::fill(Bytes bytes, size_t filled, Callback<Bytes> done) {
  const size_t missing = bytes.size() - filled;
  read(missing, [this, bytes = std::move(bytes), filled, done = std::move(done)](Result<Bytes> more) mutable {
    if (!more) return done(std::move(more));
    if (more->empty()) return done(fail(ErrorCode::closed, "the peer closed the connection"));
    filled += more->copy(bytes.data() + filled, more->size());
    if (filled == bytes.size()) return done(std::move(bytes));
    fill(std::move(bytes), filled, std::move(done));
  });
}

namespace {

struct WrappingListener final : Listener {
  void accept(Callback<std::unique_ptr<Stream>> done) override {
    within->accept([this, done = std::move(done)](Result<std::unique_ptr<Stream>> stream) mutable {
      if (stream) *stream = wrap(std::move(*stream));
      if (stream && *stream == nullptr) return accept(std::move(done));
      done(std::move(stream));
    });
  }
  Address local_address() const override { return within->local_address(); }

  std::unique_ptr<Listener> within;
  std::function<std::unique_ptr<Stream>(std::unique_ptr<Stream>)> wrap;
};

}  // namespace

std::unique_ptr<Listener> wrap_listener(std::unique_ptr<Listener> within,
                                        std::function<std::unique_ptr<Stream>(std::unique_ptr<Stream>)> wrap) {
  auto listener = std::make_unique<WrappingListener>();
  listener->within = std::move(within);
  listener->wrap = std::move(wrap);
  return listener;
}

}  // namespace asterism
