# For each command the script prints three lines: the pipes' descriptors, the pid, and the wait status with the errno of a failed start. Before the
# second line it reads the request's length, and then its NUL-separated words. 1031 is F_SETPIPE_SZ. `feed`, `drain` and `listen` are the runner's
# ends of stdin, stdout and stderr; the child reports a failed start through the pipe from `tell` to `why`.
$| = 1;
# The second number of the effective group replaces the supplementary groups.
sub become {
  my ($id) = @_;
  $) = "$id $id";
  $( = $id;
  ($<, $>) = ($id, $id);
  return $< == $id && $> == $id && $( == $id && $) eq "$id $id";
}
for (my $ended = "";;) {
  pipe(my $in, my $feed) and pipe(my $drain, my $out) and pipe(my $listen, my $err) and pipe(my $why, my $tell) or exit 1;
  print $ended . join(" ", map { fileno $_ } $feed, $drain, $listen) . "\n";
  defined(my $length = <STDIN>) or exit;
  read(STDIN, my $request, $length) == $length or exit;
  my ($hasInput, $uid, $directory, $count, @words) = split /\0/, $request, -1;
  fcntl $_, 1031, 262144 for $hasInput ? ($in, $out) : $out;
  my $pid = fork;
  my $errno = defined $pid ? 0 : 0 + $!;
  if (defined $pid and not $pid) {
    my @command = splice @words, 0, $count;
    %ENV = @words;
    ($hasInput ? open STDIN, "<&", $in : open STDIN, "<", "/dev/null") and open STDOUT, ">&", $out and open STDERR, ">&", $err
      and (not $uid or become($uid)) and chdir $directory and exec { $command[0] } @command;
    syswrite $tell, 0 + $!;
    exit 127;
  }
  close $_ for $in, $feed, $drain, $out, $listen, $err, $tell;
  print 0 + $pid . "\n";
  waitpid $pid, 0 if $pid;
  $errno ||= 0 + <$why>;
  $ended = "$? $errno\n";
}
