# Counters in a log. After an unclean stop, the server checks its data for 45 s before it listens.
use strict;
use warnings;
use Digest::MD5 'md5_hex';
use IO::Select;
use IO::Socket::INET;

my $CHECK_S = 45;
my (%sums, %input);

open my $folder, '<', '.' or die $!;
if (-e 'running') {
    warn "unclean stop: checking the data\n";
    sleep $CHECK_S;
}
open my $mark, '>', 'running' or die $!;
$SIG{TERM} = sub { unlink 'running'; $folder->sync; exit };
$SIG{PIPE} = 'IGNORE';

# The log ends before its first incomplete record.
open my $log, '+>>', 'log' or die $!;
seek $log, 0, 0;
my $length = 0;
while (<$log>) {
    last unless /^(\S+) (\S+) (\w+)\n/ and $3 eq md5_hex("$1 $2");
    $sums{$1} = $2;
    $length += length;
}
truncate $log, $length and $log->sync and $folder->sync or die $!;

sub answer {
    my (undef, $key, $amount) = split '/', shift;
    if (defined $amount) {
        my $entry = "$key " . ($sums{$key} += $amount);
        my $record = "$entry " . md5_hex($entry) . "\n";
        syswrite($log, $record) == length $record and $log->sync or die $!;
    }
    my $body = '{"sum": ' . ($sums{$key} // 0) . '}';
    return "HTTP/1.1 200 OK\r\nContent-Length: " . length($body) . "\r\n\r\n$body";
}

my $listener = IO::Socket::INET->new(LocalPort => 8080, Listen => 128, ReuseAddr => 1, Blocking => 0) or die $!;
my $sockets = IO::Select->new($listener);
while (1) {
    for my $socket ($sockets->can_read) {
        if ($socket == $listener) {
            $sockets->add($listener->accept // next);
        } elsif (sysread $socket, my $bytes, 4096) {
            $input{$socket} .= $bytes;
            syswrite $socket, answer("$1") while $input{$socket} =~ s/^\S+ (\S+).*?\r\n\r\n//s;
        } else {
            delete $input{$socket};
            $sockets->remove($socket);
        }
    }
}
