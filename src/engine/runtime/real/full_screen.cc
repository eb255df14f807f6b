#include "engine/runtime/real/full_screen.h"

#include <fcntl.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cerrno>

#include "engine/runtime/real/loop_descriptor.h"
#include "engine/runtime/real/process.h"
#include "engine/runtime/real/system_file.h"
#include "engine/runtime/real/terminal_mode.h"

namespace asterism {
namespace {

constexpr const char* own_terminal = "/dev/tty";
// Second buffer, no cursor, no wrapping of long lines; and back.
constexpr std::string_view begin_screen = "\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[2J";
constexpr std::string_view end_screen = "\x1b[?7h\x1b[?25h\x1b[?1049l";

class RealFullScreen final : public FullScreen {
 public:
  // The terminal is opened anew, because waiting on standard input would change it for others that have it.
  RealFullScreen(RealCore& core, Descriptor terminal, std::function<void(char)> key)
      : terminal_(core, std::move(terminal)), mode_(terminal_.number(), ICANON | ECHO), key_(std::move(key)) {
    (void)write_descriptor(1, begin_screen);
    wait_for_keys();
  }
  ~RealFullScreen() override { (void)write_descriptor(1, end_screen); }
  Status show(std::string_view lines) override {
    std::string frame = "\x1b[H";
    while (!lines.empty()) {
      const size_t end = std::min(lines.find('\n'), lines.size());
      frame += lines.substr(0, end);
      frame += "\x1b[K";
      lines.remove_prefix(std::min(end + 1, lines.size()));
      if (!lines.empty()) frame += "\r\n";
    }
    return write_descriptor(1, frame + "\x1b[J");
  }

 private:
  void wait_for_keys() {
    terminal_.wait_readable([this](const Status&) {
      char typed[64];
      const ssize_t got = ::read(terminal_.number(), typed, sizeof typed);
      if (got <= 0) return;
      // A special key arrives as a whole, behind an escape.
      for (ssize_t i = 0; i < got && typed[i] != '\x1b'; ++i) key_(typed[i]);
      wait_for_keys();
    });
  }

  LoopDescriptor terminal_;
  TerminalMode mode_;
  const std::function<void(char)> key_;
};

}  // namespace

TerminalSize terminal_size() {
  winsize size{};
  TerminalSize known;
  if (::ioctl(1, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 && size.ws_row > 0) known = {size.ws_col, size.ws_row};
  return known;
}

Result<std::unique_ptr<FullScreen>> FullScreen::open(RealCore& core, std::function<void(char)> key) {
  Descriptor terminal(::open(own_terminal, O_RDWR | O_NOCTTY | O_CLOEXEC));
  if (terminal.get() < 0) return std::unexpected(error_from_errno(errno, "open the terminal"));
  return std::make_unique<RealFullScreen>(core, std::move(terminal), std::move(key));
}

}  // namespace asterism
