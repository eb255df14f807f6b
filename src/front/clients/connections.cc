#include "front/clients/connections.h"

#include "engine/runtime/io.h"

namespace asterism {

namespace {

/// After an error, as when the process has no more descriptors.
constexpr Duration accept_pause = 100ms;

}  // namespace

Status Connections::listen(const Address& address, Serve serve) {
  TRY(auto listener, network_.listen(address));
  listeners_.push_back(std::move(listener));
  accepting_.spawn(accept_all(*listeners_.back(), std::move(serve)));
  return {};
}

void Connections::stop() {
  accepting_.cancel();
  listeners_.clear();
  serving_.cancel();
  open_ = 0;
}

Task<void> Connections::accept_all(Listener& listener, Serve serve) {
  while (true) {
    auto stream = co_await accept(listener);
    if (!stream && stream.error().code == ErrorCode::closed) co_return;
    if (!stream) {
      co_await sleep_for(accept_pause);
      continue;
    }
    if (open_ >= max_) {
      ++refused_;
      continue;
    }
    ++accepted_;
    ++open_;
    serving_.spawn([](Connections& self, const Serve& serve_one, std::unique_ptr<Stream> accepted) -> Task<void> {
      co_await serve_one(std::move(accepted));
      --self.open_;
    }(*this, serve, std::move(*stream)));
  }
}

void Connections::report(MetricsPage& page, const std::string& name, const std::string& protocol) const {
  page.gauge("asterism_" + name + "_connections", "Open " + protocol + " connections.", static_cast<double>(open_));
  page.counter("asterism_" + name + "_connections_accepted_total", protocol + " connections accepted.", accepted_);
  page.counter("asterism_" + name + "_connections_refused_total",
               protocol + " connections beyond the bound of the node.", refused_);
}

}  // namespace asterism
