namespace Buoy.Balancer.Language;

/// <summary>One line being parsed: its words, where it stands, and where messages go.</summary>
internal partial class ParseContext(Func<string, string?> environment)
{
    private const int MaxFatal = 50;

    /// <summary>Number of a user by name, null = unknown.</summary>
    public Func<string, int?> FindUser { get; init; } = Linux.ProcessAccounts.FindUser;

    /// <summary>Number of a group by name, null = unknown.</summary>
    public Func<string, int?> FindGroup { get; init; } = Linux.ProcessAccounts.FindGroup;

    /// <summary>Can encrypted passwords be compared on this machine?</summary>
    public bool CanHash { get; init; } = Linux.PasswordHash.IsAvailable;

    private readonly Dictionary<string, string?> _set = new(StringComparer.Ordinal);

    public List<Diagnostic> Diagnostics { get; } = [];
    public VersionBlocks VersionBlocks { get; init; } = new([]);
    public int Alerts { get; private set; }
    public bool TooMany => Alerts > MaxFatal - 1;
    public SourcePlace Place { get; set; }
    public List<string> Words { get; set; } = [];

    /// <summary>The line began with <c>no</c>.</summary>
    public bool Negated { get; set; }

    public string Keyword => Words[0];

    /// <summary>The word at <paramref name="index"/>, empty behind the last one: as HAProxy's argument array.</summary>
    public string this[int index] => index < Words.Count ? Words[index] : "";

    /// <summary>What <c>unix-bind</c> says of Unix sockets from here on.</summary>
    public UnixBind UnixBind { get; set; } = new();

    /// <summary>Proxies read so far.</summary>
    public int ProxyCount { get; set; }

    /// <summary>
    /// Proxies that were read before the first <c>stats</c> line of the global section, which makes the runtime API's
    /// own one; null = there is none.
    /// </summary>
    public int? RuntimeProxyAt { get; set; }

    /// <summary>Name of the section being read, its kind where it has none.</summary>
    public string Section { get; set; } = "";

    /// <summary>An environment variable, or a pseudo-variable of manual 2.3; null = not set.</summary>
    public string? Variable(string name) => name switch
    {
        ".FILE" => Place.File,
        ".LINE" => Place.Line.ToString(System.Globalization.CultureInfo.InvariantCulture),
        ".SECTION" => Section,
        _ => _set.TryGetValue(name, out var v) ? v : environment(name) is { } text ? ByteText.FromSystem(text) : null,
    };

    /// <summary>
    /// Sets an environment variable, null = removes it: for what follows, and for the process where it is to be told.
    /// </summary>
    public void SetVariable(string name, string? value)
    {
        _set[name] = value;
        Export?.Invoke(name, value is null ? null : ByteText.ToSystem(value));
    }

    /// <summary>Told of each variable that is set; null = it concerns this configuration only.</summary>
    public Action<string, string?>? Export { get; init; }

    /// <summary><c>-L</c> named this peer, which <c>localpeer</c> does not change.</summary>
    public bool PeerNamed { get; init; }

    /// <summary>An alert with HAProxy's usual head.</summary>
    public void Alert(string text) => Add(Severity.Alert, $"config : parsing [{Place}] : {text}");

    /// <summary>For a line that was read earlier.</summary>
    public void AlertAt(SourcePlace place, string text) => Add(Severity.Alert, $"config : parsing [{place}] : {text}");

    /// <summary>An alert with the head some directives have, without the space.</summary>
    public void AlertTight(string text) => Add(Severity.Alert, $"config : parsing [{Place}]: {text}");

    public void Warning(string text) => Add(Severity.Warning, $"config : parsing [{Place}] : {text}");

    public void WarningTight(string text) => Add(Severity.Warning, $"config : parsing [{Place}]: {text}");

    public void Add(Severity severity, string text)
    {
        Diagnostics.Add(new Diagnostic(severity, text));
        if (severity == Severity.Alert)
        {
            Alerts++;
        }
    }

    /// <summary>What was warned of makes the configuration wrong.</summary>
    public void Fail() => Alerts++;

    /// <summary>An alert that, in the original too, does not stop anything.</summary>
    public void AlertOnly(string text) =>
        Diagnostics.Add(new Diagnostic(Severity.Alert, $"config : parsing [{Place}] : {text}"));

    /// <summary>
    /// The original gives up reading here: no further line is read, and it does not count the errors.
    /// </summary>
    public bool Aborted { get; private set; }

    /// <summary>An alert after which nothing more is read.</summary>
    public void Abort(string text)
    {
        Alert(text);
        Aborted = true;
    }

    /// <summary>As <see cref="Abort"/>, with the head without the space.</summary>
    public void AbortTight(string text)
    {
        AlertTight(text);
        Aborted = true;
    }

    /// <summary>As <see cref="Abort"/>, with a head of its own.</summary>
    public void AbortPlain(string text)
    {
        Add(Severity.Alert, text);
        Aborted = true;
    }

    /// <summary><c>-dD</c>: are suspicious things told?</summary>
    public bool Diagnosing { get; init; }

    /// <summary>As <see cref="Units.Time"/>, with a warning of what follows the unit.</summary>
    public Units.TimeError Time(string text, out int milliseconds, out string unexpected, int unit = 1)
    {
        var error = Units.Time(text, out milliseconds, out unexpected, unit);
        if (error == Units.TimeError.None && unexpected.Length > 0)
        {
            Add(Severity.Warning, $"config : unexpected character '{unexpected}' after the timer value '{text}', only "
                + "(us=microseconds,ms=milliseconds,s=seconds,m=minutes,h=hours,d=days) are supported. "
                + "This will be reported as an error in next versions.");
        }

        return error;
    }

    /// <summary>Warns that a setting has no effect, once for each line.</summary>
    public void Ignored(string what, string why, SourcePlace? place = null) =>
        Advise($"config : parsing [{place ?? Place}] : '{what}' is ignored: {why}.");

    /// <summary>Warns once, without failing <c>zero-warning</c>: a release started with such a file.</summary>
    public void Advise(string text)
    {
        if (!Diagnostics.Exists(d => d.Text == text))
        {
            Diagnostics.Add(new Diagnostic(Severity.Warning, text) { Advisory = true });
        }
    }

    /// <summary>
    /// Reads what a release skipped, and so must not fail a start. Returns the first error, which is not reported.
    /// </summary>
    public string? Attempt(Action read)
    {
        int before = Diagnostics.Count;
        int alerts = Alerts;
        try
        {
            read();
        }
        catch (ConfigurationException e)
        {
            Add(Severity.Alert, e.Message);
        }

        var added = Diagnostics[before..];
        Diagnostics.RemoveRange(before, added.Count);
        Diagnostics.AddRange(added.Where(static d => d.Severity != Severity.Alert)
            .Select(static d => d with { Advisory = true }));
        Alerts = alerts;
        return added.Find(static d => d.Severity == Severity.Alert)?.Text.Replace("config : ", "")
            .Replace($"parsing [{Place}] : ", "").TrimEnd('.', '\n');
    }

    public void NotSupported(string what) => Alert($"'{what}' is not supported yet");

    /// <summary>Lines that end with options, and the word from which on an empty one cannot be a value.</summary>
    private static readonly Dictionary<string, int> Options = new(StringComparer.Ordinal)
    {
        ["server"] = 3, ["default-server"] = 1, ["server-template"] = 4, ["bind"] = 2, ["peer"] = 3, ["option"] = 2,
        ["timeout"] = 3,
        ["maxconn"] = 2, ["balance"] = 2, ["hash-type"] = 2, ["retry-on"] = 2, ["cookie"] = 2, ["stick-table"] = 1,
        ["log"] = 3,
        ["compression"] = 3, ["source"] = 2, ["user"] = 2, ["tcp-check"] = 2, ["dgram-bind"] = 2, ["nameserver"] = 3,
    };

    /// <summary>Options end at an empty word, as in the original; what stands behind it is told.</summary>
    public void EndAtEmptyWord()
    {
        int empty = Options.TryGetValue(Words[0], out int first) && first < Words.Count ? Words.IndexOf("", first) : -1;
        if (empty < 0)
        {
            return;
        }

        Warning($"'{Words[0]}' ends at the empty argument {empty}: '{string.Join(' ', Words.Skip(empty + 1))}' is "
            + "ignored.");
        Words.RemoveRange(empty, Words.Count - empty);
    }

    /// <summary>As <see cref="AtMost"/> for a directive of more than one word.</summary>
    public bool AtMostAfter(int count, string name) => AtMost(count, name);

    /// <summary>
    /// False, with an alert, when the line has more than <paramref name="count"/> words after the keyword.
    /// </summary>
    public bool AtMost(int count, string? name = null)
    {
        if (Words.Count <= count + 1)
        {
            return true;
        }

        Alert($"'{name ?? Keyword}' cannot handle unexpected argument '{Words[count + 1]}'.");
        return false;
    }
}
