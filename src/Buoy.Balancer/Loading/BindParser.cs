using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.TlsParsers;
using Buoy.Tls;

namespace Buoy.Balancer.Loading;

/// <summary><c>bind</c> lines (configuration manual 4.2 "bind" and 5.1).</summary>
internal static class BindParser
{
    private static readonly string[] Names = [.. Keywords.Bind.Keys];

    public static void Parse(LoadingContext context, ProxyBuilder proxy, string section)
    {
        string text = context[1];
        if (text.Length == 0)
        {
            context.Alert("'bind' expects {<path>|[addr1]:port1[-end1]}{,[addr]:port[-end]}... as arguments.");
            return;
        }

        var found = new List<BindConfig>();
        var quic = new List<BindConfig>();
        var line = new BindConfig { Proxy = proxy.Index, Text = text, Place = context.Place };
        try
        {
            foreach (string one in text.Split(',', StringSplitOptions.RemoveEmptyEntries))
            {
                if (QuicBinds.IsQuic(one))
                {
                    quic.AddRange(Addresses(context, line, QuicBinds.AsTcp(one))
                        .Select(b => b with { Text = one, EndPoint = null, Quic = new(b.EndPoint!) }));
                }
                else
                {
                    found.AddRange(Addresses(context, line, one));
                }
            }
        }
        catch (ConfigurationException e)
        {
            context.Alert($"'bind' : {e.Message}");
            return;
        }

        try
        {
            List<BindConfig> binds = [.. found, .. quic];
            for (int i = 2; i < context.Words.Count; i++)
            {
                int length = quic.Count > 0 ? context.Quic.OptionLength(i) : 0;
                if (length > 0)
                {
                    binds = binds.ConvertAll(b => b.Quic is null ? b : context.Quic.Option(b, i));
                    i += length - 1;
                    continue;
                }

                for (int b = 0, at = i; b < binds.Count; b++)
                {
                    i = at;
                    binds[b] = Option(context, binds[b], ref i, $"'bind {text}' in section '{section}'");
                }
            }

            int streamCount = found.Count;
            found = binds[..streamCount];
            quic = binds[streamCount..];
            if (quic.Count > 0 && context.Words.Contains("allow-0rtt"))
            {
                context.Ignored("allow-0rtt", "QUIC clients send their first request after the handshake");
            }
        }
        catch (ConfigurationException e)
        {
            context.Alert(e.Message);
            return;
        }

        if (found.Any(b => b.Tls is not null) && !Certificates(context, found, $"'bind {text}' in section '{section}'"))
        {
            return;
        }

        foreach (var b in found.Where(b => b.Id > 0))
        {
            if (proxy.Binds.Find(o => o.Id == b.Id) is { } other)
            {
                context.Alert(
                    $"'bind {text}' in section '{section}' : the id {b.Id} is taken by 'bind {other.Text}' at "
                    + $"{other.Place}.");
                return;
            }
        }

        proxy.Binds.AddRange(found);
        string? problem = quic.Count == 0 ? null : context.Attempt(() => Certificates(context, quic, "'ssl'"));
        proxy.QuicBinds.AddRange(quic.Select(b => (b, problem)));
    }

    /// <summary>
    /// Loads the certificates of a line with TLS. Adds an alert and returns false if one cannot be loaded.
    /// </summary>
    private static bool Certificates(LoadingContext context, List<BindConfig> found, string head)
    {
        if (found[0].Tls is not { IsOn: true })
        {
            return true;
        }

        try
        {
            var tls = WithCertificates(context, found[0]).Tls;
            for (int i = 0; i < found.Count; i++)
            {
                found[i] = found[i] with { Tls = tls };
            }

            return true;
        }
        catch (ConfigurationException e)
        {
            context.Alert($"{head} : {e.Message}");
            return false;
        }
    }

    public static BindConfig WithCertificates(LoadingContext context, BindConfig line)
    {
        context.Tickets ??= TlsLibrary.Problem is { } missing ? throw new ConfigurationException(missing) : new();
        return line with { Tls = line.Tls! with { Certificates = CertificateLines.Read(context) } };
    }

    public static IEnumerable<BindConfig> Addresses(LoadingContext context, BindConfig line, string text)
    {
        var a = AddressParser.Parse(context, text, range: true, names: false, portNeeded: true, descriptors: true);
        int last = a.UnixPath is null && a.Fd is null ? a.LastPort : a.Port;
        context.Ports.Take(last - a.Port + 1);
        for (int port = a.Port; port <= last; port++)
        {
            yield return line with
            {
                UnixPath = context.UnixBind.Path(a.UnixPath) is { } path ? ByteText.ToSystem(path) : null, Fd = a.Fd,
                IsSocketPair = a.IsSocketPair,
                Text = port == a.Port && last == a.Port ? text : $"{a.Host}:{port}",
                EndPoint = a.Address is null ? null : new IPEndPoint(a.Address, port),
                UnixMode = a.UnixPath is null ? null : context.UnixBind.Mode,
                UnixUser = a.UnixPath is null ? null : context.UnixBind.User,
                UnixGroup = a.UnixPath is null ? null : context.UnixBind.Group,
            };
        }
    }

    public static BindConfig Option(LoadingContext context, BindConfig bind, ref int i, string head)
    {
        string option = context[i];
        if (!Keywords.Bind.TryGetValue(option, out var status))
        {
            string hint = Suggestions.For(option, Names);
            throw new ConfigurationException($"{head}: unknown keyword '{option}'{(hint.Length > 0 ? hint : ".")}");
        }

        if (status == KeywordStatus.Refused)
        {
            throw new ConfigurationException($"{head} : '{option}' is not supported yet");
        }

        if (option.StartsWith("quic-", StringComparison.Ordinal))
        {
            throw new ConfigurationException($"{head} : '{option}' needs a quic4@ or quic6@ address");
        }

        IgnoredKeywords.Warn(context, IgnoredKeywords.Bind, option);
        switch (option)
        {
            case "v4v6":
                return bind with { V6Only = bind.V6Only ?? false };
            case "v6only":
                return bind with { V6Only = true };
            case "transparent":
                return bind with { Transparent = true };
            case "tfo":
                return bind with { TcpFastOpen = true };
            case "defer-accept":
                return bind with { DeferAccept = true };
            case "accept-proxy":
                return bind with { AcceptProxy = true };
        }

        try
        {
            if (BindTlsParser.Option(context, bind.Tls ?? new BindTls(), option, ref i) is { } tls)
            {
                return bind with { Tls = tls };
            }
        }
        catch (ConfigurationException e)
        {
            throw new ConfigurationException($"{head} : {e.Message}");
        }

        string value = context[++i];
        if (option == "id")
        {
            if (value.Length == 0)
            {
                throw new ConfigurationException($"{head} : 'id' : expects an integer argument");
            }

            long id = Units.Atol(value, out string rest);
            if (id is > 0 and <= int.MaxValue && rest.Length == 0)
            {
                return bind with { Id = (int)id };
            }

            if (char.IsAsciiDigit(value[0]))
            {
                throw new ConfigurationException($"{head} : 'id' : custom id has to be > 0");
            }

            throw new ConfigurationException($"{head} : 'id' : expects an integer argument, found '{value}'");
        }

        if (value.Length == 0 && option != "mode")
        {
            string what = option switch
            {
                "name" => "missing name", "interface" => "missing interface name", "mss" => "missing MSS value",
                "tcp-ut" => "missing TCP User Timeout value", "namespace" => "missing namespace id", _ =>
                    "missing value",
            };
            throw new ConfigurationException($"{head} : '{option}' : {what}");
        }

        switch (option)
        {
            case "maxconn":
                int max = context.Number(value);
                if (max < 0)
                {
                    throw new ConfigurationException($"{head} : 'maxconn' : invalid value {max}, must be >= 0");
                }

                return bind with { MaxConn = max };
            case "backlog":
                int backlog = context.Number(value);
                if (backlog < 0)
                {
                    throw new ConfigurationException($"{head} : 'backlog' : invalid value {backlog}, must be > 0");
                }

                return bind with { Backlog = backlog > 0 ? backlog : null };
            case "mss" when Units.Atoi(value) is < 0 and >= -65535:
                context.Ignored($"mss {value}", "give the size itself, not its distance from the client's");
                return bind;
            case "mss":
                int mss = context.Number(value);
                if (Math.Abs(mss) is >= 1 and <= 65535)
                {
                    return bind with { Mss = mss };
                }

                throw new ConfigurationException(
                    $"{head} : 'mss' expects a segment size from 1 to 65535");
            case "tcp-ut":
                if (context.Time(value, out int timeoutMs, out _) != Units.TimeError.None)
                {
                    throw new ConfigurationException($"{head} : 'tcp-ut' : expects a positive delay in milliseconds");
                }

                return bind with { TcpUserTimeout = timeoutMs };
            case "guid-prefix":
                return bind with { GuidPrefix = value };
            case "proto" when value is "h1" or "h2" or "none":
                return bind with { Protocol = value };
            case "proto" when value is "fcgi" or "qmux":
                throw new ConfigurationException($"{head} : 'proto {value}' is not supported yet");
            case "proto":
                throw new ConfigurationException($"{head} : 'proto' :  unknown MUX protocol '{value}'");
            case "accept-netscaler-cip":
                uint magic = (uint)context.LongNumber(value);
                if (magic <= 0)
                {
                    throw new ConfigurationException(
                        $"{head} : 'accept-netscaler-cip' : invalid value 0, must be >= 0");
                }

                return bind with { NetScalerMagic = magic };
            case "name":
                return bind with { Name = value };
            case "interface":
                return bind with { Interface = value };
            case "namespace":
                if (Linux.NetworkNamespace.Open(value) is not { } space)
                {
                    context.Add(Severity.Alert, $"config : Cannot open namespace '{value}'.");
                    throw new ConfigurationException($"{head} : error encountered while processing 'namespace'.");
                }

                return bind with { Namespace = space };
            case "expose-fd" when value != "listeners":
                throw new ConfigurationException($"{head} : 'expose-fd' only supports 'listeners' (got '{value}')");
            case "expose-fd":
                return bind with { ExposeListeners = true };
            case "level":
                return bind with { Level = value };
            case "severity-output" when value is "none" or "number" or "string":
                return bind with { SeverityOutput = value };
            case "severity-output":
                context.Mistake($"'{option}' expects none, number or string, but got '{value}'.");
                return bind;
            case "mode":
                return bind with { UnixMode = Units.Octal(value)
                    ?? throw new ConfigurationException(
                        $"{head} : 'mode' expects permissions in octal, such as 660, but got '{value}'") };
            case "user":
                return bind with { UnixUser = context.FindUser(value) ?? NumberOf(value)
                    ?? throw new ConfigurationException($"{head} : 'user' : unknown user name '{value}'") };
            case "group":
                return bind with { UnixGroup = context.FindGroup(value) ?? NumberOf(value)
                    ?? throw new ConfigurationException($"{head} : 'group' : unknown group name '{value}'") };
            case "uid":
                return bind with { UnixUser = NumberOf(value) ?? context.FindUser(value) ?? context.Number(value) };
            case "gid":
                return bind with { UnixGroup = NumberOf(value) ?? context.FindGroup(value) ?? context.Number(value) };
            default:
                return bind;
        }
    }

    private static int? NumberOf(string account) => int.TryParse(account, out int id) ? id : null;
}
