# Lists its folder, changes it as its arguments say, and lists it again. An argument is `OPERATION,N,M`, where the numbers
# select entries by their position. Each operation goes directly to the system call, without a fallback like that of mv.
$| = 1;
my %CALLS = (
  x86_64  => { read => 0,  mmap => 9,   munmap => 11,  setxattr => 188, listxattr => 195 },
  aarch64 => { read => 63, mmap => 222, munmap => 215, setxattr => 5,   listxattr => 12 },
);
my %CALL = %{ $CALLS{ $ENV{MACHINE} } };
my ($READ_AND_WRITE, $SHARED, $EXCLUSIVE_AT_ONCE) = (3, 1, 6);
my @held;

sub entries {
  my $at = shift;
  opendir(my $in, $at) or return ();
  my @paths = map { "$at/$_" } sort grep { !/^(\.\.?|ballast)$/ } readdir $in;
  return map { ($_, -l $_ || !-d _ ? () : entries($_)) } @paths;
}

sub contents {
  my $in = shift;
  local $/;
  my $text = <$in>;
  return sprintf '%d bytes: %s..%s', length $text, substr($text, 0, 6), substr($text, -9);
}

sub describe {
  my ($path, $names) = @_;
  my ($inode, $mode, $links, $user, $time) = (lstat $path)[1, 2, 3, 4, 9] or return "$!";
  return 'link to ' . readlink $path if -l _;
  my $attributes = "\0" x 256;
  my $facts = sprintf '%o, of %d, attributes %d', $mode, $user, syscall($CALL{listxattr}, "$path", $attributes, 256);
  return "$facts, " . ($time > 1e9 ? 'recent' : 'old') if -d _;
  $facts .= ", $links links, " . ($time > 1e9 ? 'recent' : $time) . ', is ' . ($names->{$inode} //= $path);
  open(my $in, '<', $path) or return "$facts, $!";
  return "$facts, " . contents($in);
}

sub list {
  my %names;
  print "$_ ", describe($_, \%names), "\n" for '.', entries('.');
  print "--\n";
}

sub remove {
  my $at = shift;
  return unlink $at if -l $at || !-d $at;
  -l $_ || !-d $_ ? unlink : rmdir for reverse entries($at);
  return rmdir $at;
}

sub write_to {
  my ($at, $mode) = @_;
  open(my $out, $mode, $at) or return;
  print $out 'written';
  return close $out;
}

sub write_through_map {
  open(my $file, '+<', shift) or return;
  return 1 if -s $file < 6;
  my $address = syscall $CALL{mmap}, 0, 6, $READ_AND_WRITE, $SHARED, fileno $file, 0;
  return if $address == -1;
  # A page that was read before is the case in which some file systems keep all times.
  my $before = unpack 'P6', pack 'Q', $address;
  pipe(my $from, my $to);
  syswrite $to, 'mapped';
  return syscall($CALL{read}, fileno $from, $address, 6) == 6 && syscall($CALL{munmap}, $address, 6) == 0;
}

sub hold_and_lock {
  open(my $file, '<', shift) or return;
  push @held, $file;
  return flock $file, $EXCLUSIVE_AT_ONCE;
}

sub rename_from_inside {
  my $folder = shift;
  opendir(my $top, '.');
  chdir $folder or return;
  my $done = rename("/quorate/work/$folder", "/quorate/work/$folder-left") && write_to('inside', '>');
  chdir $top;
  return $done;
}

sub rename_under_signals {
  my $path = shift;
  local $SIG{CHLD} = sub { 1 while waitpid(-1, 1) > 0 };
  for (1 .. 20) {
    exit if fork() == 0;
    for (1 .. 10) { rename($path, "$path-away") && rename("$path-away", $path) or return }
  }
  return 1;
}

my %OPERATIONS = (
  rename    => sub { rename $_[0], "$_[1]/new" },
  overwrite => sub { rename $_[0], $_[2] },
  remove    => sub { remove($_[0]) },
  replace   => sub { remove($_[0]) && mkdir $_[0] },
  create    => sub { write_to("$_[1]/created", '>') },
  append    => sub { write_to($_[0], '>>') },
  link      => sub { link $_[0], "$_[1]/linked" },
  symlink   => sub { remove($_[0]) && symlink '.', $_[0] },
  chmod     => sub { chmod -d $_[0] ? 0500 : 0600, $_[0] },
  date      => sub { utime 1, 1, $_[0] },
  attribute => sub { syscall($CALL{setxattr}, "$_[0]", my $name = 'user.mark', my $value = 'x', 1, 0) == 0 },
  map       => sub { write_through_map($_[0]) },
  lock      => sub { hold_and_lock($_[0]) },
  enter     => sub { rename_from_inside($_[1]) },
  signals   => sub { rename_under_signals($_[0]) },
);

list();
for (@ARGV) {
  my ($operation, $one, $other) = split /,/;
  kill('KILL', $$) && exit 9 if $operation eq 'die';
  my @all = entries('.') or next;
  my @folders = ('.', grep { !-l && -d } @all);
  my @operands = ($all[ $one % @all ], $folders[ $other % @folders ], $all[ $other % @all ]);
  # A link may lead anywhere, so nothing is done through one.
  next if -l $operands[0] && $operation =~ /append|chmod|date|attribute|map|lock/;
  my $result = $OPERATIONS{$operation}->(@operands) ? 'done' : "$!";
  print "$operation @operands: $result\n";
}
print 'held: ', -d $_ ? 'folder' : contents($_), "\n" for @held;
list();
