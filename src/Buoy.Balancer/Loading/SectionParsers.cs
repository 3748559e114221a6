using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Resolvers;

namespace Buoy.Balancer.Loading;

/// <summary>A resolvers section (configuration manual 5.3.2).</summary>
internal sealed class ResolversParser(LoadingContext context, string name, SourcePlace place)
{
    private readonly List<(NameServerConfig Server, SourcePlace Place)> _servers = [];
    private ResolversConfig _resolvers = new() { Name = name, NameServers = [], Place = place };

    public string Name => name;
    public SourcePlace Place => place;

    public ResolversConfig Build() => _resolvers with { NameServers = [.. _servers.Select(s => s.Server)] };

    /// <summary>
    /// Builds the implicit section "default" from /etc/resolv.conf, for a configuration that has no section of that
    /// name. Returns null if the file cannot be read or has no nameserver.
    /// </summary>
    public static ResolversConfig? Default(LoadingContext context)
    {
        var parser = new ResolversParser(context, "default", new SourcePlace(ResolvConfPath, 0));
        if (parser.ReadResolvConf() && parser._servers.Count > 0)
        {
            return parser.Build();
        }

        return null;
    }

    public void Parse()
    {
        string a = context[1];
        switch (context.Keyword)
        {
            case "nameserver":
                NameServer(a, context[2]);
                break;
            case "parse-resolv-conf":
                ResolvConf();
                break;
            case "resolve_retries" when a.Length == 0:
                context.Alert("'resolve_retries' expects <nb> as argument.");
                break;
            case "resolve_retries":
                _resolvers = _resolvers with { ResolveRetries = context.Number(a) };
                break;
            case "timeout":
                Timeout(a, context[2]);
                break;
            case "hold":
                Hold(a, context[2]);
                break;
            case "accepted_payload_size" when a.Length == 0:
                context.Alert("'accepted_payload_size' expects <nb> as argument.");
                break;
            case "accepted_payload_size":
                int size = context.Number(a);
                if (size is < 12 or > 65535)
                {
                    context.Alert($"'accepted_payload_size' expects 12 to 65535 bytes, but got '{a}'.");
                    break;
                }

                _resolvers = _resolvers with { AcceptedPayloadSize = size };
                break;
            default:
                context.Alert($"unknown keyword '{context.Keyword}' in 'resolvers' section");
                break;
        }
    }

    private void NameServer(string id, string address)
    {
        if (address.Length == 0)
        {
            context.Alert("'nameserver' expects a name, and then an address with a port.");
            return;
        }

        int known = _servers.FindIndex(s => s.Server.Name == id);
        if (known >= 0)
        {
            context.Add(Severity.Alert,
                $"config : parsing [{context.Place}] : the name of the nameserver '{id}' is taken by the one at "
                + $"{_servers[known].Place}.");
            return;
        }

        try
        {
            // The address parser knows only stream prefixes, so a datagram prefix is replaced by its stream equivalent.
            string kind = address.Contains('@') ? address[..address.IndexOf('@')] : "";
            bool stream = kind.StartsWith("tcp", StringComparison.Ordinal)
                || kind.StartsWith("stream+", StringComparison.Ordinal);
            string plain = address;
            if (kind is "udp" or "udp4" or "udp6" or "dgram+ip" or "dgram+ipv4" or "dgram+ipv6")
            {
                string streamKind = kind.Replace("udp", "tcp", StringComparison.Ordinal)
                    .Replace("dgram", "stream", StringComparison.Ordinal);
                plain = streamKind + address[kind.Length..];
            }

            Add(id, address, plain, stream);
        }
        catch (ConfigurationException e)
        {
            context.Alert($"'nameserver {id}' : {e.Message}");
        }
    }

    private void Add(string id, string address, string plain, bool stream)
    {
        ParsedAddress parsed;
        try
        {
            parsed = AddressParser.Parse(
                context, plain, range: false, names: true, portNeeded: true, descriptors: false);
        }
        catch (ConfigurationException e)
        {
            throw new ConfigurationException(e.Message.Replace($"'{plain}'", $"'{address}'", StringComparison.Ordinal));
        }

        if (parsed.UnixPath is not null)
        {
            context.Add(Severity.Alert, $"config : resolvers '{name}': no socket can be opened to the nameserver "
                + $"'{id}'.");
            return;
        }

        var ip = parsed.Address ?? AddressParser.Lookup(parsed.Host)
            ?? throw new ConfigurationException($"invalid address: '{parsed.Host}' in '{address}'\n");
        try
        {
            var at = new IPEndPoint(ip, parsed.Port);
            Links.ServerLink? link = null;
            if (stream)
            {
                var options = context.Lines.ServerOptions(LineKind.NameServer, name, id, context.Words.Skip(3));
                link = context.Lines.Link(name, options, at);
            }

            _servers.Add((new NameServerConfig(id, at, stream) { Link = link }, context.Place));
            if (!stream && context[3].Length > 0)
            {
                context.Ignored(string.Join(' ', context.Words[3..]), "only a nameserver with 'tcp@' has options");
            }
        }
        catch (ConfigurationException e)
        {
            context.AbortPlain($"config : [{context.Place}] : 'server {name}/{id}' : {e.Message}");
        }
    }

    private const string ResolvConfPath = "/etc/resolv.conf";

    /// <summary>Adds the nameservers of /etc/resolv.conf.</summary>
    private void ResolvConf()
    {
        if (!ReadResolvConf())
        {
            context.Alert($"failed to open {ResolvConfPath}.");
        }
    }

    private bool ReadResolvConf()
    {
        string[] lines;
        try
        {
            lines = File.ReadAllLines(ResolvConfPath);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }

        foreach (string line in lines)
        {
            string[] words = line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
            if (words is ["nameserver", var text, ..] && IPAddress.TryParse(text, out var ip)
                && _servers.All(s => s.Server.Name != text))
            {
                _servers.Add((new NameServerConfig(text, new IPEndPoint(ip, 53)), place));
            }
        }

        return true;
    }

    private void Timeout(string which, string value)
    {
        if (which is not ("retry" or "resolve"))
        {
            context.Alert("'timeout' expects retry or resolve, and then a "
                + $"time{(which.Length > 0 ? $", but got '{which}'" : "")}.");
        }
        else if (value.Length == 0)
        {
            context.Alert($"'timeout {which}' expects <time> as argument.");
        }
        else if (Time(value, $"timeout {which}") is { } ms)
        {
            _resolvers = which == "retry"
                ? _resolvers with { TimeoutRetry = ms } : _resolvers with { TimeoutResolve = ms };
        }
    }

    private void Hold(string which, string value)
    {
        if (value.Length == 0)
        {
            context.Alert("'hold' expects the kind of a response, and then a time.");
            context.Add(Severity.Alert,
                "config : the kinds are valid, nx, refused, timeout, obsolete and other.");
            return;
        }

        if (Time(value, "hold") is not { } ms)
        {
            return;
        }

        switch (which)
        {
            case "valid":
                _resolvers = _resolvers with { HoldValid = ms };
                break;
            case "obsolete":
                _resolvers = _resolvers with { HoldObsolete = ms };
                break;
            case "nx":
                _resolvers = _resolvers with { HoldNx = ms };
                break;
            case "other":
                _resolvers = _resolvers with { HoldOther = ms };
                break;
            case "refused":
                _resolvers = _resolvers with { HoldRefused = ms };
                break;
            case "timeout":
                _resolvers = _resolvers with { HoldTimeout = ms };
                break;
            default:
                context.Alert($"'hold' expects valid, nx, refused, timeout, obsolete or other, but got '{which}'.");
                break;
        }
    }

    private int? Time(string value, string name)
    {
        var error = context.Time(value, out int ms, out string bad);
        if (error == Units.TimeError.None)
        {
            return ms;
        }

        context.AlertTight(error == Units.TimeError.Unexpected
            ? $"unexpected character '{bad}' in argument to <{name}>."
            : $"'{name}' expects a time of at most 24 days, but got '{value}'.");
        return null;
    }
}

/// <summary>A userlist section (configuration manual 3.4).</summary>
internal sealed class UserListParser(LoadingContext context, string name)
{
    private readonly Dictionary<string, (string Password, bool Insecure)> _users = new(StringComparer.Ordinal);

    public string Name => name;

    private readonly List<(string User, string Group)> _memberships = [];
    private readonly HashSet<string> _groups = new(StringComparer.Ordinal);

    /// <summary>Checks that all groups and users that are referred to exist. Called after the last section.</summary>
    public void Check()
    {
        if (_memberships.Find(m => !_groups.Contains(m.Group)) is { Group: not null } lost)
        {
            context.Add(Severity.Alert,
                $"config : userlist '{name}': the user '{lost.User}' is in the group '{lost.Group}', which does not "
                + "exist.");
        }
        else if (_memberships.Find(m => !_users.ContainsKey(m.User)) is { User: not null } unknown)
        {
            context.Add(Severity.Alert,
                $"config : userlist '{name}': the group '{unknown.Group}' lists the user '{unknown.User}', who does "
                + "not exist.");
        }
    }

    public UserListConfig Build() => new(name, _users)
    {
        Groups = _memberships.GroupBy(m => m.User)
            .ToDictionary(g => g.Key, g => (IReadOnlyList<string>)[.. g.Select(m => m.Group).Distinct()]),
    };

    public void Parse()
    {
        string user = context[1];
        switch (context.Keyword)
        {
            case "user" when user.Length == 0:
                context.AlertTight("'user' expects <name> as arguments.");
                break;
            case "user" when _users.ContainsKey(user):
                context.WarningTight($"ignoring duplicated user '{user}' in userlist '{name}'.");
                break;
            case "user":
                User(user);
                break;
            case "group" when user.Length == 0:
                context.AlertTight("'group' expects <name> as arguments.");
                break;
            case "group" when context[2] is not ("" or "users"):
                context.AlertTight("'group' only supports 'users' option.");
                break;
            case "group" when !_groups.Add(user):
                context.WarningTight($"ignoring duplicated group '{user}' in userlist '{name}'.");
                break;
            case "group":
                if (context.Words.Count > 4)
                {
                    context.Mistake($"'group' expects one list of users, with commas, but '{context[4]}' follows it.");
                }

                if (context[2].Length > 0)
                {
                    _memberships.AddRange(context[3].Split(',').Select(u => (u, user)));
                }

                break;
            default:
                context.AlertTight($"unknown keyword '{context.Keyword}' in 'users' section");
                break;
        }
    }

    private void User(string user)
    {
        var entry = (Password: "", Insecure: false);
        for (int i = 2; i < context.Words.Count; i += 2)
        {
            switch (context[i])
            {
                case "password" or "insecure-password" when context[i + 1].Length > 0:
                    entry = (context[i + 1], context[i] == "insecure-password");
                    if (!entry.Insecure && !context.CanHash)
                    {
                        context.AlertTight(
                            $"the password of user '{user}' cannot be checked: neither libcrypt.so.1 nor "
                            + "libcrypt.so.2 is installed. Install libcrypt (package libcrypt1 or libxcrypt).");
                        return;
                    }

                    break;
                case "groups":
                    _memberships.AddRange(context[i + 1].Split(',').Select(g => (user, g)));
                    break;
                default:
                    context.AlertTight(
                        "'user' expects the options password, insecure-password or groups, each with its value.");
                    return;
            }
        }

        _users.Add(user, entry);
    }
}
