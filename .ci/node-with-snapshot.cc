// Node's own main(), with a startup snapshot. Official builds embed one. conda-forge's build does not, so it compiles Node's built-in modules at
// each start, which takes 0.2 s of CPU time. The tests start Node thousands of times, mostly as `process.execPath`, which a script could not wrap.
#include <vector>

namespace node {
int Start(int argc, char* argv[]);
}

int main(int argc, char* argv[]) {
  static char flag[] = "--snapshot-blob=" SNAPSHOT;
  std::vector<char*> args(argv, argv + argc + 1);
  // libuv writes a process title between the first and the last argument, so these two must be the original ones.
  if (argc > 1) args.insert(args.begin() + 1, flag);
  return node::Start(args.size() - 1, args.data());
}
