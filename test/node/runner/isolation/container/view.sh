# Prints what a program can find out about its container, as lines of `SUBJECT: VALUE`.
perl -e '
  for (</proc/sys/net/*/* /proc/sys/kernel/shm* /proc/sys/kernel/msgm* /proc/sys/kernel/sem /proc/sys/fs/mqueue/*>) {
    -f and open F, $_ and defined(my $value = <F>) or next;
    print "setting ", substr($_, length "/proc/sys/"), ": $value";
  }
  open F, "/proc/self/limits";
  /^Max (.*?)  +(\S+) +(\S+)/ and print "limit $1: $2 $3\n" while <F>;
  open F, "/proc/self/status";
  /^(Umask|Cap[A-Z]\w+|NoNewPrivs|Seccomp|SigIgn|SigBlk|Groups):\s*(.*?)\s*$/ and print "status $1: $2\n" while <F>;
  my ($inet, $datagram, $raw, $icmp, $set_mtu) = (2, 2, 3, 1, 0x8922);
  print "raw socket: ", socket(RAW, $inet, $raw, $icmp) ? "allowed" : "refused", "\n";
  print "socket for pings: ", socket(PING, $inet, $datagram, $icmp) ? "allowed" : "refused", "\n";
  socket S, $inet, $datagram, 0;
  my $request = pack "a16 i x20", "lo", 65536;
  print "change of an interface: ", ioctl(S, $set_mtu, $request) ? "allowed" : "refused", "\n";
  printf "device %s: %o %s\n", $_, (lstat)[2], readlink // (stat)[6] for </dev/*>;
  open F, "/proc/self/mounts";
  for (<F>) {
    my (undef, $path, $type, $options) = split;
    next if $path =~ m{^/sys/fs/cgroup/};
    $type = "" if $path !~ m{^/(dev|proc|sys)};
    print "mount $path: $type ", join(",", grep /^(ro|rw|nosuid|nodev|noexec|size=.*)$/, split /,/, $options), "\n";
  }
  -e and print "file $_: exists\n" for qw(/.dockerenv /run/.containerenv /etc/mtab /etc/hosts /etc/hostname /etc/resolv.conf);
'
