using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Features.Floor;

namespace Buoy.Features.Sites.Editing;

/// <summary>
/// The edits of <c>buoy server add</c>, <c>remove</c> and <c>share</c> in one backend. It does no I/O. It throws
/// <see cref="AmbiguousEditException"/>, or <see cref="FormatException"/> if the request contradicts the files.
/// </summary>
internal sealed class ServerEdits
{
    /// <summary>The options with a value that no two servers have in common, or need not.</summary>
    private static readonly string[] OwnValues = ["weight", "cookie", "id", "guid"];

    /// <summary>The options whose value, for a further server, only the operator knows.</summary>
    private static readonly string[] Unknowable = ["addr", "track", "agent-addr", "redir"];

    private readonly ConfigDraft _draft;
    private readonly ProxyConfig _backend;
    private readonly ConfigSection _section;
    private readonly List<ServerConfig> _servers;

    public ServerEdits(ConfigDraft draft, string backend)
    {
        var backends = draft.Config.Proxies.Where(p => p.HasBackend && draft.SectionOf(p) is not null).ToList();
        _draft = draft;
        _backend = backends.Find(proxy => proxy.Name == backend)
            ?? throw new FormatException(DailyTask.Unknown("backend", backend, backends.ConvertAll(p => p.Name)));
        _section = draft.SectionOf(_backend)!;
        _servers = [.. _backend.Servers.Where(static server => !server.Unseen)];
    }

    public bool IsUdp => _backend.Udp is not null;

    /// <summary>The servers that share the clients.</summary>
    private List<ServerConfig> Active => _servers.FindAll(static server => !server.Backup && !server.Disabled);

    public bool Has(string name) => _servers.Exists(server => server.Name == name);

    /// <summary>Returns the name of the server with that address, or null.</summary>
    public string? NameOf(IPEndPoint address) =>
        _servers.Find(server => address.Address.Equals(server.Address) && server.Port == address.Port)?.Name;

    /// <summary>Adds a line like those of the other servers, and returns the server's name.</summary>
    /// <param name="share">Null gives it the usual weight.</param>
    public string Add(IPEndPoint address, ServerShare? share)
    {
        string name = NextName();
        AmbiguousEditException.Advising($"add a line like this to {_section.Header.Place}, with the others' options",
            [$"  server {name} {address} check"], () => Add(name, address, share));
        return name;
    }

    public void RequireNoWayAround(IPEndPoint address) =>
        new ServerGuards(_draft).RequireNoWayAround(address, _backend);

    public void Remove(string name)
    {
        var line = LineOf(Find(name));
        AmbiguousEditException.Advising("remove this line", [$"{line.Place}: {line.Text.Trim()}"], () =>
        {
            RequireOwnLine(line);
            _draft.Remove(line);
        });
    }

    public void Share(string name, ServerShare share)
    {
        var server = Find(name);
        if (!Active.Contains(server))
        {
            throw new FormatException($"{server.Place} has {name} as a backup or disabled, so it has no share");
        }

        RequireWeights();
        var others = Active.FindAll(other => other != server);
        var (own, weights) = share.Weights([.. others.Select(static other => other.Weight)]);
        List<(ServerConfig Server, int Weight)> wanted = [.. others.Zip(weights), (server, own)];
        var advised = wanted.Select(static w => $"  server {w.Server.Name} ... weight {w.Weight}");
        AmbiguousEditException.Advising("give the servers these weights", advised, () =>
        {
            RequireOwnLine(LineOf(server));
            SetWeights(wanted);
        });
    }

    /// <summary>Returns the servers, as BACKEND/SERVER, whose lines the draft changes.</summary>
    public IEnumerable<string> Changed() => from server in _servers
                                            where _draft.Replaced.Contains(LineOf(server))
                                            select $"{_backend.Name}/{server.Name}";

    private static void RequireOwnLine(ConfigLine line)
    {
        if (line.Keyword != "server")
        {
            throw new AmbiguousEditException($"{line.Place} makes several servers");
        }
    }

    /// <summary>Returns the words as they are typed, with quotes and variables.</summary>
    private static List<string> Typed(ConfigLine line) => line.Spans().ConvertAll(span => line.Text[span]);

    /// <summary>Returns the options that a further server would have too.</summary>
    private static List<string> CommonOptions(ConfigLine line)
    {
        var options = Typed(line)[3..];
        bool IsOwn(int at) => OwnValues.Contains(options.ElementAtOrDefault(at));
        return [.. options.Where((_, at) => !IsOwn(at) && !IsOwn(at - 1))];
    }

    private void Add(string name, IPEndPoint address, ServerShare? share)
    {
        if (share is not null)
        {
            RequireWeights();
        }

        var siblings = Active;
        var (own, weights) = (share ?? ServerShare.Even).Weights([.. siblings.Select(static s => s.Weight)]);
        if (_servers.Count == 0)
        {
            _draft.InsertBelow(_section.Last, $"{_section.Indent}server {name} {address} check");
            return;
        }

        var model = ModelFor(siblings);
        var line = LineOf(model);
        List<string> words = ["server", name, $"{address}", .. CommonOptions(line)];
        words.AddRange(line.Words.Contains("cookie") || model.Cookie is not null ? ["cookie", FreeCookie(name)] : []);
        words.AddRange(line.Words.Contains("weight") || own != model.Weight ? ["weight", $"{own}"] : []);
        SetWeights([.. siblings.Zip(weights)]);
        _draft.InsertBelow(line, line.Indent + string.Join(' ', words));
    }

    /// <summary>Returns the last of the servers, provided that their lines are alike.</summary>
    private ServerConfig ModelFor(List<ServerConfig> siblings)
    {
        if (siblings.Count == 0)
        {
            throw new AmbiguousEditException($"{_section.Header.Place} has only backup servers and disabled ones");
        }

        var lines = siblings.ConvertAll(LineOf);
        lines.ForEach(RequireOwnLine);
        var last = lines[^1];
        if (lines.Find(line => Typed(line).Count < 3 || !CommonOptions(line).Order().SequenceEqual(
            CommonOptions(last).Order())) is { } other)
        {
            throw new AmbiguousEditException($"the servers of {other.Place} and {last.Place} have different options");
        }

        if (_section.With("default-server").Find(l => l.Index > lines[0].Index && l.Index < last.Index) is { } between)
        {
            throw new AmbiguousEditException($"{between.Place} gives the servers below it other options");
        }

        if (last.Words.Skip(3).FirstOrDefault(Unknowable.Contains) is { } option)
        {
            throw new AmbiguousEditException($"{last.Place} has '{option}', whose value may differ for the new server");
        }

        return siblings[^1];
    }

    private string FreeCookie(string name) => _servers.Exists(server => server.Cookie == name)
        ? throw new AmbiguousEditException($"another server has the cookie {name}")
        : name;

    private string NextName()
    {
        static string Stem(string name) => name.TrimEnd([.. "0123456789"]);
        var stems = Active.Select(static server => Stem(server.Name)).Distinct().ToList();
        bool isPlain = stems is [[_, ..] common]
            && common.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');
        string stem = isPlain ? stems[0] : "server";
        var digits = _servers.Where(server => Stem(server.Name) == stem).Select(server => server.Name[stem.Length..]);
        var (number, width) = digits.Select(static d => (int.TryParse(d, out int n) ? n : 1, d.Length))
            .DefaultIfEmpty((_servers.Count, 1)).Max();
        return Enumerable.Range(1, _servers.Count + 1)
            .Select(step => stem + $"{(long)number + step}".PadLeft(width, '0')).First(name => !Has(name));
    }

    private void RequireWeights()
    {
        if (_backend.Balance.Algorithm == "first")
        {
            throw new FormatException($"{_backend.Name} has 'balance first', which ignores weights");
        }
    }

    private void SetWeights(List<(ServerConfig Server, int Weight)> wanted)
    {
        foreach (var (server, weight) in wanted.Where(static w => w.Weight != w.Server.Weight))
        {
            var line = LineOf(server);
            var spans = line.Spans();
            int at = Typed(line).LastIndexOf("weight");
            bool hasWeight = at >= 3 && at + 1 < spans.Count;
            var place = hasWeight ? spans[at + 1] : spans[^1].End..spans[^1].End;
            if (line.Text[place].Contains('$'))
            {
                throw new AmbiguousEditException($"the weight of {line.Place} comes from a variable");
            }

            string value = hasWeight ? $"{weight}" : $" weight {weight}";
            _draft.Replace(line, line.Text[..place.Start] + value + line.Text[place.End..]);
        }
    }

    private ServerConfig Find(string name) => _servers.Find(server => server.Name == name)
        ?? throw new FormatException(DailyTask.Unknown("server", $"{_backend.Name}/{name}",
            _servers.ConvertAll(server => $"{_backend.Name}/{server.Name}")));

    private ConfigLine LineOf(ServerConfig server) => _draft.LineAt(server.Place)!;
}
