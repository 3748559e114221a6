using System.Globalization;
using System.Net;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Mailers;

/// <summary>
/// Sends email alerts about servers by SMTP (RFC 5321). It runs on the control thread, and sends one message at a time
/// to each mailer.
/// </summary>
/// <param name="loop">The control thread's event loop.</param>
/// <param name="sections">The mailers sections.</param>
/// <param name="alertOf">Returns the email-alert settings of the proxy with that index.</param>
internal sealed class MailService(
    EventLoop loop, IReadOnlyList<MailersConfig> sections, Func<int, EmailAlertConfig?> alertOf) : IDisposable
{
    /// <summary>The maximum number of queued messages per mailer. Further messages are dropped.</summary>
    private const int MaxWaiting = 256;
    private readonly Dictionary<IPEndPoint, Mailer> _mailers = [];

    /// <summary>
    /// Mails a log message about a server of a proxy, if the proxy's email-alert settings ask for it.
    /// </summary>
    public void Notify(int proxy, int level, string text)
    {
        if (proxy < 0 || alertOf(proxy) is not { } alert)
        {
            return;
        }

        if (level > alert.Level || sections.FirstOrDefault(m => m.Name == alert.Mailers) is not { } section)
        {
            return;
        }

        foreach (var address in section.Mailers)
        {
            if (!_mailers.TryGetValue(address, out var mailer))
            {
                mailer = new Mailer(loop, address, section.Timeout);
                _mailers.Add(address, mailer);
            }

            if (mailer.Waiting < MaxWaiting)
            {
                mailer.Send(Message(alert, text.TrimEnd('.')));
            }
        }
    }

    public void Dispose()
    {
        foreach (var m in _mailers.Values)
        {
            m.Dispose();
        }
    }

    /// <summary>
    /// Builds the SMTP dialogue: each line to send, with the first digit of the reply that must precede it.
    /// </summary>
    private static (char Expected, string Line)[] Message(EmailAlertConfig alert, string text)
    {
        string date = LocalTime.Now.ToString("ddd, dd MMM yyyy HH:mm:ss zzz", CultureInfo.InvariantCulture);
        date = date.Remove(date.Length - 3, 1);
        return
        [
            ('2', $"HELO {alert.HostName ?? HostName.Full}\r\n"),
            ('2', $"MAIL FROM:<{alert.From}>\r\n"),
            ('2', $"RCPT TO:<{alert.To}>\r\n"),
            ('2', "DATA\r\n"),
            ('3', $"From: {alert.From}\r\nTo: {alert.To}\r\nDate: {date} "
                + $"({LocalTime.ZoneAt(DateTimeOffset.UtcNow)})\r\n"
                + $"Subject: [HAProxy Alert] {text}\r\n\r\n{text}\r\n\r\n.\r\n"),
            ('2', "QUIT\r\n"),
            ('2', ""),
        ];
    }

    /// <summary>One mail server.</summary>
    private sealed class Mailer(EventLoop loop, IPEndPoint address, int timeout) : IDisposable
    {
        private readonly Queue<(char Expected, string Line)[]> _waiting = new();
        private readonly List<byte> _in = [];
        private (char Expected, string Line)[] _message = [];
        private EventLoop.LoopTimer? _timeoutTimer;
        private int _step;
        private int _fd = -1;

        public int Waiting => _waiting.Count;

        public void Send((char Expected, string Line)[] message)
        {
            _waiting.Enqueue(message);
            Next();
        }

        public void Dispose() => Close();

        private void Next()
        {
            if (_fd >= 0 || !_waiting.TryDequeue(out var message))
            {
                return;
            }

            _message = message;
            _step = 0;
            _fd = ControlSocket.ConnectTcp(address);
            if (_fd < 0)
            {
                _fd = -1;
                return;
            }

            _in.Clear();
            _timeoutTimer = loop.Schedule(timeout, End);
            loop.Add(_fd, PollEvents.Readable, _ => OnReadable());
        }

        private void OnReadable()
        {
            Span<byte> buffer = stackalloc byte[4096];
            int n = ControlSocket.Receive(_fd, buffer);
            if (n == -ControlSocket.EAgain)
            {
                return;
            }

            if (n <= 0)
            {
                End();
                return;
            }

            _in.AddRange(buffer[..n]);
            for (int end = _in.IndexOf((byte)'\n'); end >= 0 && _fd >= 0; end = _in.IndexOf((byte)'\n'))
            {
                // A reply line such as "250-…" is followed by more lines.
                bool last = end < 4 || _in[3] != '-';
                byte first = _in[0];
                _in.RemoveRange(0, end + 1);
                if (last)
                {
                    OnReply((char)first);
                }
            }
        }

        private void OnReply(char first)
        {
            var (expected, line) = _message[_step++];
            if (first != expected || line.Length == 0 || ControlSocket.Send(_fd, ByteText.Bytes(line)) < 0)
            {
                End();
            }
        }

        private void End()
        {
            Close();
            Next();
        }

        private void Close()
        {
            _timeoutTimer?.Cancel();
            if (_fd >= 0)
            {
                loop.Remove(_fd);
                ControlSocket.Close(_fd);
                _fd = -1;
            }
        }
    }
}
