using Buoy.Balancer.Language;

namespace Buoy.Balancer.Logging;

/// <summary><c>log</c> lines of the global section and of proxies (configuration manual 3.1 and 4.2).</summary>
internal static class LogParser
{
    private const int DefaultLength = 1024;
    private static readonly string[] Facilities =
        ("kern user mail daemon auth syslog lpr news uucp cron auth2 ftp ntp audit alert cron2 "
        + "local0 local1 local2 local3 local4 local5 local6 local7").Split(' ');

    private static readonly string[] Levels = "emerg alert crit err warning notice info debug".Split(' ');

    /// <summary>
    /// Returns the targets that the line adds, or null after an alert. <c>log global</c> adds those global targets that
    /// the section does not have yet. <paramref name="globalTargets"/> is null in the global section.
    /// </summary>
    public static IReadOnlyList<LogTargetConfig>? Parse(
        ParseContext context, IReadOnlyList<LogTargetConfig> before,
        Func<IReadOnlyList<LogTargetConfig>>? globalTargets)
    {
        try
        {
            if (context[1] == "global" && context.Words.Count == 2)
            {
                return globalTargets?.Invoke().Except(before).ToList()
                    ?? throw new ConfigurationException(
                        "the global section cannot refer to its own log targets; expected an address");
            }

            return new List<LogTargetConfig> { Target(context, globalTargets is null) };
        }
        catch (ConfigurationException e)
        {
            context.Alert($"log : {e.Message}");
            return null;
        }
    }

    private static LogTargetConfig Target(ParseContext context, bool global)
    {
        if (context[1].Length == 0 || context[2].Length == 0)
        {
            throw new ConfigurationException(global
                ? "expects a target, and then a facility such as local0"
                : "expects <address> and <facility> or global as arguments");
        }

        int length = DefaultLength;
        string format = "";
        Logging.LogSampling? sampling = null;
        string? profile = null;
        int i = 2;
        for (; ; i += 2)
        {
            string value = context[i + 1];
            if (context[i] == "len")
            {
                length = context.Number(value);
                if (length is < 80 or > 65535)
                {
                    throw new ConfigurationException($"'len' expects 80 to 65535 bytes, but got '{value}'");
                }
            }
            else if (context[i] == "format")
            {
                format = IsFormat(value) ? value : throw new ConfigurationException($"unknown log format '{value}'");
            }
            else if (context[i] == "profile")
            {
                profile = value;
            }
            else if (context[i] == "sample")
            {
                sampling = Logging.LogSampling.Parse(value);
            }
            else
            {
                break;
            }
        }

        int facility = Array.IndexOf(Facilities, context[i]);
        if (facility < 0)
        {
            throw new ConfigurationException($"unknown log facility '{context[i]}'");
        }

        int max = Level(context[i + 1], "optional log level", Levels.Length - 1);
        int min = Level(context[i + 2], "optional minimum log level", 0);
        if (context.Words.Count > i + 3)
        {
            throw new ConfigurationException($"expects nothing after its levels, but got '{context[i + 3]}'");
        }

        string address = Address(context, context[1]);
        return new LogTargetConfig(address, format, facility, max, min, length, context.Place)
        {
            Sampling = sampling, Profile = profile,
        };
    }

    private static int Level(string text, string what, int absent)
    {
        int level = Array.IndexOf(Levels, text);
        if (text.Length == 0)
        {
            return absent;
        }

        if (level >= 0)
        {
            return level;
        }

        throw new ConfigurationException($"unknown {what} '{text}'");
    }

    private static string Address(ParseContext context, string text)
    {
        if (text is "stdout" or "stderr")
        {
            return text;
        }

        if (text.Split('@') is ["ring" or "backend", _, ..])
        {
            return text;
        }

        if (text.StartsWith("tcp@", StringComparison.Ordinal) || text.StartsWith("tcp4@", StringComparison.Ordinal)
            || text.StartsWith("tcp6@", StringComparison.Ordinal))
        {
            var tcp = AddressParser.Parse(
                context, text, range: false, names: false, portNeeded: false, descriptors: false);
            return $"tcp@{Bracketed(tcp)}:{(tcp.Port == 0 ? 514 : tcp.Port)}";
        }

        if (text.Split('@') is ["fd" or "stream+fd" or "dgram+fd", var number] && int.TryParse(number, out int open))
        {
            return $"fd@{open}"; // It may be a pipe or a file, not only a socket.
        }

        var a = AddressParser.Parse(
            context, WithoutDatagramPrefix(text), range: false, names: false, portNeeded: false, descriptors: true);
        if (a.UnixPath is { } path)
        {
            return path;
        }

        if (a.Fd is { } fd)
        {
            return $"fd@{fd}";
        }

        return $"{Bracketed(a)}:{(a.Port == 0 ? 514 : a.Port)}";
    }

    /// <summary>Replaces a datagram prefix by its address family, which is all that the address parser needs.</summary>
    private static string WithoutDatagramPrefix(string text)
    {
        if (text.StartsWith("udp@", StringComparison.Ordinal))
        {
            return text[4..];
        }

        if (text.StartsWith("udp4@", StringComparison.Ordinal) || text.StartsWith("udp6@", StringComparison.Ordinal))
        {
            return $"ipv{text[3]}@{text[5..]}";
        }

        return text.StartsWith("uxdg@", StringComparison.Ordinal) ? $"unix@{text[5..]}" : text;
    }

    /// <summary>Returns true if the text is a valid argument of the <c>format</c> option.</summary>
    public static bool IsFormat(string text) =>
        text is "local" or "rfc3164" or "rfc5424" or "priority" or "short" or "timed" or "iso" or "raw";

    private static string Bracketed(ParsedAddress a)
    {
        string s = a.Address!.ToString();
        if (s.Contains(':'))
        {
            return $"[{s}]";
        }

        return s;
    }
}
