using System.Text;
using Buoy.Balancer.Control.Replication;

namespace Buoy.Balancer.Control.Cli;

/// <summary>A response of the runtime API. It has a severity if it is a message rather than a dump.</summary>
public readonly record struct CliReply(string Text, int? Severity = null)
{
    /// <summary>If this is set, it is the response, and <see cref="Text"/> is empty.</summary>
    internal Stats.Listing? Listing { get; private init; }

    /// <summary>Whether the command was refused. Severities are those of syslog.</summary>
    internal bool IsError => Severity <= 3;

    /// <summary>The empty response of a successful command.</summary>
    public static CliReply Done { get; } = new("");

    internal static CliReply Of(Stats.Listing listing) => Done with { Listing = listing };

    /// <summary>Returns an error message, with the trailing newline that messages have.</summary>
    public static CliReply Error(string text) => new(text + "\n", 3);

    /// <summary>Returns an informational message.</summary>
    public static CliReply Note(string text) => new(text + "\n", 6);
}

/// <summary>The control plane and the session in which a command runs.</summary>
public sealed record CliContext(ControlPlane Plane, CliSession Session);

/// <summary>How far a command's effect reaches in a cluster.</summary>
internal enum CliScope
{
    /// <summary>It changes nothing.</summary>
    Reads,

    /// <summary>It changes state that only this process has: a session, a transaction or a connection.</summary>
    Local,

    Replicated,
}

/// <summary>The table of the runtime API's commands, its help and its search.</summary>
public static class CliCommands
{
    /// <summary>The maximum number of suggestions after an unknown command.</summary>
    private const int MaxSuggestions = 5;

    /// <param name="Describe">
    /// Describes the change that is sent to the other nodes. It is null unless the command is replicated.
    /// </param>
    internal sealed record Command(
        string Words, string Usage, string Help, CliLevel Level, Func<CliContext, string[], CliReply> Run,
        CliScope Reach, Describer? Describe)
    {
        public string[] Path { get; } = Words.Split(' ');
    }

    private static readonly CliCaFiles Authorities = new("ca-file", "CA"), Revocations = new("crl-file", "CRL");

    /// <summary>
    /// The commands that HAProxy 2.6 does not have. The full help lists only that release's commands, but <c>help
    /// WORD</c> finds these too.
    /// </summary>
    private static readonly Command[] Newer =
    [
        Local("acme renew", "acme renew <certfile>", "ask the authority for a certificate now", CliLevel.Admin,
            CliAcme.Renew),
        Reads("acme status", "acme status", "show certificates that authorities give", CliLevel.Operator,
            CliAcme.Status),
        Local("add ssl ca-file", "add ssl ca-file <cafile> <payload>", "add a certificate to a CA file", CliLevel.Admin,
            Authorities.Set),
        Local("check backends", "check backends", "start first health checks now, and count the servers",
            CliLevel.Admin, CliFirstChecks.Run),
        Local("check server", "check server <bk>/<srv> <ms>", "check a server now, and judge its last checks",
            CliLevel.Admin, CliFreshChecks.Run),
        Reads("dump ssl cert", "dump ssl cert <certfile>", "print a certificate with its key", CliLevel.Admin,
            CliServedCertificates.Dump),
        Reads("dump stats-file", "dump stats-file", "print the counters for 'stats-file'",
            CliLevel.User, (c, _) => new(Stats.StatsFile.Dump(c.Plane.State))),
        Reads("echo", "echo <text>", "print the text", CliLevel.User, (_, w) => new(string.Join(' ', w[1..]))),
        Reads("show frontends", "show frontends", "list the addresses and backends of each frontend", CliLevel.User,
            CliFrontends.Show),
        Reads("show ssl ocsp-updates", "show ssl ocsp-updates", "show how OCSP responses are renewed",
            CliLevel.User, CliOcsp.Updates),
        Reads("show ssl providers", "show ssl providers", "list the providers that OpenSSL has loaded",
            CliLevel.User, static (_, _) => CliCertificates.Providers()),
        Reads("show ssl sni", "show ssl sni [-f <fe>] [-A] [-t <time>]", "list names and their certificates",
            CliLevel.User, CliServedCertificates.Names),
        Local("update ssl ocsp-response", "update ssl ocsp-response <certfile>", "ask for an OCSP response now",
            CliLevel.Operator, CliOcsp.Update),
        Reads("wait", "wait {-h|<delay_ms>} cond [args...]", "hold back later commands; -h lists the conditions",
            CliLevel.Operator, CliWait.Run),
    ];

    internal static readonly Command[] All = Sorted(
    [
        .. Newer,
        Local("abort ssl ca-file", "abort ssl ca-file <cafile>", "discard the staged CA file", CliLevel.Admin,
            Authorities.Abort),
        Local("abort ssl cert", "abort ssl cert <certfile>", "discard the staged certificate", CliLevel.Admin,
            CliCertificates.Abort),
        Local("abort ssl crl-file", "abort ssl crl-file <crlfile>", "discard the staged CRL file", CliLevel.Admin,
            Revocations.Abort),
        Replicated("add ssl crt-list", "add ssl crt-list <list> <cert> [opts]*",
            "serve a certificate through a crt-list", CliLevel.Admin, CliCertificateLists.Add, TlsChanges.ListLine),
        Replicated("commit ssl ca-file", "commit ssl ca-file <cafile>", "start using the staged CA file",
            CliLevel.Admin, Authorities.Commit, TlsChanges.Authorities),
        Replicated("commit ssl cert", "commit ssl cert <certfile>", "start using the staged certificate",
            CliLevel.Admin, CliCertificates.Commit, TlsChanges.Certificate),
        Replicated("commit ssl crl-file", "commit ssl crl-file <crlfile>", "start using the staged CRL file",
            CliLevel.Admin, Revocations.Commit, TlsChanges.Authorities),
        Replicated("del ssl cert", "del ssl cert <certfile>", "forget a certificate that nothing uses", CliLevel.Admin,
            CliCertificates.Delete, TlsChanges.File),
        Replicated("del ssl crt-list", "del ssl crt-list <list> <cert[:line]>", "take a certificate out of a crt-list",
            CliLevel.Admin, CliCertificateLists.Delete, TlsChanges.ListLine),
        Replicated("new ssl cert", "new ssl cert <certfile>", "make an empty certificate in memory", CliLevel.Admin,
            CliCertificates.New, TlsChanges.File),
        Replicated("del ssl ca-file", "del ssl ca-file <cafile>", "forget a CA file that nothing uses", CliLevel.Admin,
            Authorities.Delete, TlsChanges.File),
        Replicated("del ssl crl-file", "del ssl crl-file <crlfile>", "forget a CRL file that nothing uses",
            CliLevel.Admin, Revocations.Delete, TlsChanges.File),
        Replicated("new ssl ca-file", "new ssl ca-file <cafile>", "make an empty CA file in memory", CliLevel.Admin,
            Authorities.New, TlsChanges.File),
        Replicated("new ssl crl-file", "new ssl crlfile <crlfile>", "make an empty CRL file in memory", CliLevel.Admin,
            Revocations.New, TlsChanges.File),
        Replicated("set ssl ocsp-response", "set ssl ocsp-response <resp|payload>",
            "staple this OCSP response, given as DER in base64", CliLevel.Operator, CliOcsp.Set,
            TlsChanges.Rotation),
        Replicated("set ssl tls-key", "set ssl tls-key [id|file] <key>", "rotate in a key for session tickets",
            CliLevel.Operator, CliTicketKeys.Set, TlsChanges.Rotation),
        Reads("show ssl ocsp-response", "show ssl ocsp-response [id]",
            "list the stapled OCSP responses, or describe one", CliLevel.User, CliOcsp.Show),
        Reads("show tls-keys", "show tls-keys [id|*]", "list the files of ticket keys, or print their keys",
            CliLevel.Operator, CliTicketKeys.Show),
        Local("set ssl ca-file", "set ssl ca-file <cafile> <payload>", "stage new content for a CA file",
            CliLevel.Admin, Authorities.Set),
        Local("set ssl cert", "set ssl cert <certfile> <payload>", "stage new content for a certificate",
            CliLevel.Admin, CliCertificates.Set),
        Local("set ssl crl-file", "set ssl crl-file <crlfile> <payload>", "stage new content for a CRL file",
            CliLevel.Admin, Revocations.Set),
        Reads("show ssl ca-file", "show ssl ca-file [<cafile>[:<index>]]", "list the loaded CA files, or describe one",
            CliLevel.Operator, Authorities.Show),
        Reads("show ssl cert", "show ssl cert [<certfile>]", "list the loaded certificates, or describe one",
            CliLevel.Operator, CliCertificates.Show),
        Reads("show ssl crl-file", "show ssl crl-file [<crlfile[:<index>>]]",
            "list the loaded CRL files, or describe one", CliLevel.Operator, Revocations.Show),
        Reads("show ssl crt-list", "show ssl crt-list [-n] [<list>]", "list the crt-lists, or print the lines of one",
            CliLevel.Operator, CliCertificateLists.Show),
        Replicated("add acl", "add acl [@<ver>] <acl> <pattern>", "append a pattern to an ACL", CliLevel.Operator,
            (c, w) => CliMaps.Add(c, w, map: false), ListChanges.Describe),
        Replicated("add map", "add map [@<ver>] <map> <key> <val>",
            "append a key and its value, or the lines of a payload", CliLevel.Operator,
            (c, w) => CliMaps.Add(c, w, map: true), ListChanges.Describe),
        Replicated("add server", "add server <bk>/<srv>", "add a server, which starts in maintenance", CliLevel.Admin,
            (c, w) => CliDynamic.Add(c, w), ServerChanges.Add),
        Replicated("del server", "del server <bk>/<srv>", "delete an idle server that is in maintenance",
            CliLevel.Admin, CliDynamic.Delete, ServerChanges.Delete),
        Replicated("clear acl", "clear acl [@<ver>] <acl>", "empty an ACL", CliLevel.Operator,
            (c, w) => CliMaps.Clear(c, w, map: false), ListChanges.Describe),
        Replicated("clear map", "clear map [@<ver>] <map>", "empty a map", CliLevel.Operator,
            (c, w) => CliMaps.Clear(c, w, map: true), ListChanges.Describe),
        Replicated("commit acl", "commit acl @<ver> <acl>", "switch an ACL to a prepared version", CliLevel.Operator,
            (c, w) => CliMaps.Commit(c, w, map: false), ListChanges.Describe),
        Replicated("commit map", "commit map @<ver> <map>", "switch a map to a prepared version", CliLevel.Operator,
            (c, w) => CliMaps.Commit(c, w, map: true), ListChanges.Describe),
        Replicated("del acl", "del acl <acl> [<key>|#<ref>]", "take lines out of an ACL", CliLevel.Operator,
            (c, w) => CliMaps.Delete(c, w, map: false), ListChanges.Describe),
        Replicated("del map", "del map <map> [<key>|#<ref>]", "take lines out of a map", CliLevel.Operator,
            (c, w) => CliMaps.Delete(c, w, map: true), ListChanges.Describe),
        Reads("get acl", "get acl <acl> <value>", "test a value against an ACL", CliLevel.User,
            (c, w) => CliMaps.Get(c, w, map: false)),
        Reads("get map", "get map <acl> <value>", "look a value up in a map", CliLevel.User,
            (c, w) => CliMaps.Get(c, w, map: true)),
        Replicated("prepare acl", "prepare acl <acl>", "begin an empty version of an ACL", CliLevel.Operator,
            (c, w) => CliMaps.Prepare(c, w, map: false), ListChanges.Describe),
        Replicated("prepare map", "prepare map <acl>", "begin an empty version of a map", CliLevel.Operator,
            (c, w) => CliMaps.Prepare(c, w, map: true), ListChanges.Describe),
        Replicated("set map", "set map <map> [<key>|#<ref>] <value>", "give a key another value", CliLevel.Operator,
            CliMaps.Set, ListChanges.Describe),
        Reads("show acl", "show acl [@<ver>] <acl>]", "list the ACLs, or print the lines of one", CliLevel.User,
            (c, w) => CliMaps.Show(c, w, map: false)),
        Reads("show map", "show map [@ver] [map]", "list the maps, or print the lines of one", CliLevel.User,
            (c, w) => CliMaps.Show(c, w, map: true)),
        Replicated("clear counters", "clear counters [all]", "reset the peaks; with 'all', the totals too",
            CliLevel.Operator, CliSet.ClearCounters, Change.Broadcast),
        Replicated("clear table", "clear table <table> [<filter>]*",
            "delete entries of a stick table, by key or by data", CliLevel.Operator, CliTables.Clear, Change.Broadcast),
        Replicated("disable agent", "disable agent", "pause a server's agent check", CliLevel.Admin,
            (c, w) => CliAgent.Enable(c, w, false), ServerChanges.Checks),
        Replicated("disable dynamic-cookie backend", "disable dynamic-cookie backend <bk>",
            "stop deriving cookies from servers' addresses", CliLevel.Admin,
            (c, w) => CliCookies.Enable(c, w, on: false), Change.Setting(w => ["dynamic-cookie", w[3]])),
        Replicated("enable dynamic-cookie backend", "enable dynamic-cookie backend <bk>",
            "derive cookies from servers' addresses", CliLevel.Admin, (c, w) => CliCookies.Enable(c, w, on: true),
            Change.Setting(w => ["dynamic-cookie", w[3]])),
        Replicated("set dynamic-cookie-key backend", "set dynamic-cookie-key backend <bk> <k>",
            "derive cookies with another secret", CliLevel.Admin, CliCookies.SetKey,
            Change.Setting(w => ["dynamic-cookie-key", w[3]])),
        Reads("get var", "get var <name>", "print a variable of the scope proc", CliLevel.Operator, CliVariables.Get),
        Replicated("set var", "set var <name> <expr>", "assign a variable of the scope proc", CliLevel.Admin,
            CliVariables.Set, Change.Setting(w => ["var", w[2]])),
        Replicated("disable frontend", "disable frontend <frontend>", "stop accepting clients for now", CliLevel.Admin,
            CliSet.DisableFrontend, Change.Setting(w => ["frontend", w[2], "paused"])),
        Replicated("disable health", "disable health", "pause a server's health check", CliLevel.Admin,
            (c, w) => CliSet.Health(c, w, false), ServerChanges.Checks),
        Replicated("disable server", "disable server (DEPRECATED)", "the same as 'set server ... state maint'",
            CliLevel.Admin, (c, w) => CliSet.Server(c, ["", "", At(w, 2), "state", "maint"]),
            ServerChanges.State("maint")),
        Replicated("enable agent", "enable agent", "resume a server's agent check", CliLevel.Admin,
            (c, w) => CliAgent.Enable(c, w, true), ServerChanges.Checks),
        Replicated("enable frontend", "enable frontend <frontend>", "accept clients again", CliLevel.Admin,
            CliSet.EnableFrontend, Change.Setting(w => ["frontend", w[2], "paused"])),
        Replicated("enable health", "enable health", "resume a server's health check", CliLevel.Admin,
            (c, w) => CliSet.Health(c, w, true), ServerChanges.Checks),
        Replicated("enable server", "enable server  (DEPRECATED)", "end a server's maintenance", CliLevel.Admin,
            (c, w) => CliSet.EnableServer(c, w), ServerChanges.State("ready")),
        Local("experimental-mode", "experimental-mode [on|off]", "allow experimental commands", CliLevel.Admin,
            CliProcess.Mode),
        Local("expert-mode", "expert-mode [on|off]", "allow commands for experts", CliLevel.Admin, CliProcess.Mode),
        Reads("get weight", "get weight <bk>/<srv>", "print the present and the configured weight", CliLevel.User,
            CliSet.GetWeight),
        Local("operator", "operator", "give up this session's admin permissions", CliLevel.Operator,
            (c, _) => Lower(c, CliLevel.Operator)),
        Replicated("set maxconn frontend", "set maxconn frontend <frontend> <value>",
            "limit the connections of a frontend", CliLevel.Admin, CliSet.MaxConnFrontend,
            Change.Setting(w => ["frontend", w[3], "maxconn"])),
        Replicated("set maxconn global", "set maxconn global <value>", "limit the connections of the process",
            CliLevel.Admin, CliSet.MaxConnGlobal, Change.Setting(_ => ["maxconn"])),
        Replicated("set maxconn server", "set maxconn server <bk>/<srv>", "limit the connections to a server",
            CliLevel.Admin, CliSet.MaxConnServer, ServerChanges.MaxConn),
        Local("set profiling", "set profiling <what> {auto|on|off}", "switch a profiling setting", CliLevel.Admin,
            CliProfiling.Set),
        Reads("show profiling", "show profiling [<what>|<#lines>|byaddr]*", "print the profiling settings",
            CliLevel.Operator, CliProfiling.Show),
        Reads("show startup-logs", "show startup-logs", "repeat the warnings and alerts of the start",
            CliLevel.Operator,
            CliProfiling.StartupLogs),
        Reads("show tasks", "show tasks", "count the tasks that are ready", CliLevel.User, CliProfiling.Tasks),
        Replicated("set rate-limit", "set rate-limit <setting> <value>", "set a global limit per second",
            CliLevel.Admin, CliProcess.RateLimit, Change.Setting(w => ["rate-limit", w[2]])),
        Replicated("set server", "set server <bk>/<srv> [opts]", "alter a server: state, weight, address, checks, TLS",
            CliLevel.Admin, CliSet.Server, ServerChanges.Set),
        Local("set severity-output", "set severity-output [none|number|string]",
            "choose how responses show their severity", CliLevel.User, CliSet.SeverityOutput),
        Replicated("set table", "set table <table> key <k> [data.* <v>]*", "store data under a key of a stick table",
            CliLevel.Operator, CliTables.Set, Change.OfTable),
        Local("set timeout", "set timeout [cli] <delay>", "set how long this session may be idle", CliLevel.User,
            CliSet.Timeout),
        Replicated("set weight", "set weight <bk>/<srv>  (DEPRECATED)", "the same as 'set server ... weight'",
            CliLevel.Admin, (c, w) => CliSet.Server(c, ["", "", At(w, 2), "weight", At(w, 3)]), ServerChanges.Weight),
        Reads("show activity", "show activity", "print each thread's counters", CliLevel.Operator, CliShow.Activity),
        Reads("show backend", "show backend", "print the names of all backends", CliLevel.User, CliShow.Backend),
        Reads("show cache", "show cache", "list the cached responses", CliLevel.Operator, CliCache.Show),
        Reads("show cli level", "show cli level", "print this session's permission level", CliLevel.User,
            CliShow.Level),
        Reads("show cli sockets", "show cli sockets", "list the sockets of the runtime API", CliLevel.User,
            CliShow.Sockets),
        Reads("show env", "show env [var]", "print the environment, or one variable", CliLevel.Operator,
            CliShow.Environment),
        Reads("show errors", "show errors [<px>] [request|response]", "print the latest malformed request and response",
            CliLevel.Operator, CliErrors.Show),
        Reads("show fd", "show fd [num]", "list the open file descriptors, or one", CliLevel.Operator,
            CliProcess.Descriptors),
        Reads("show events", "show events [<sink>] [-w] [-n]", "list the rings, or print one; -w follows it",
            CliLevel.User, CliEvents.Show),
        Reads("show info", "show info [desc|json|typed|float]*", "print version, limits and totals of the process",
            CliLevel.User, CliShow.Info),
        Reads("show libs", "show libs", "list the shared libraries in use", CliLevel.Operator, CliProcess.Libraries),
        Reads("show peers", "show peers [dict|-] [section]", "print the state of peers and their tables", CliLevel.User,
            CliPeers.Show),
        Reads("show pools", "show pools", "print the memory in use", CliLevel.User, CliShow.Pools),
        Reads("show quic", "show quic [help|<format>] [<filter>]", "list the QUIC connections", CliLevel.Operator,
            static (c, words) => OfExtension(c, words) ?? CliReply.Done),
        Reads("show resolvers", "show resolvers [id]", "print the counters of each name server", CliLevel.User,
            CliShow.Resolvers),
        Reads("show servers conn", "show servers conn [<backend>]", "count each server's busy and idle connections",
            CliLevel.User, CliShow.ServersConn),
        Reads("show servers state", "show servers state [<backend>]", "print the content for a server-state-file",
            CliLevel.User, CliShow.ServersState),
        Reads("show schema json", "show schema json", "print the JSON schema of statistics", CliLevel.User,
            CliProcess.Schema),
        Reads("show sess", "show sess [id]", "list the open sessions, or describe one", CliLevel.Operator,
            CliSessions.Show),
        Reads("show stat", "show stat [desc|json|no-maint|typed|up]*", "print the statistics, by default as CSV",
            CliLevel.User, CliShow.Stat),
        Reads("show table", "show table <table> [<filter>]*",
            "list the stick tables, or print entries by key or by data", CliLevel.User, CliTables.Show),
        Reads("show threads", "show threads", "list the threads", CliLevel.User, CliProcess.Threads),
        Reads("show version", "show version", "print the version", CliLevel.User, CliShow.Version),
        Replicated("shutdown frontend", "shutdown frontend <frontend>", "close a frontend's ports until a reload",
            CliLevel.Admin, CliSet.ShutdownFrontend, Change.Setting(w => ["frontend", w[2], "stopped"])),
        Local("shutdown session", "shutdown session [id]", "close one session at once", CliLevel.Admin,
            CliSessions.Shutdown),
        Local("shutdown sessions server", "shutdown sessions server <bk>/<srv>",
            "close all sessions of a server at once", CliLevel.Admin, CliSet.ShutdownSessions),
        Local("user", "user", "make this session read-only", CliLevel.User, (c, _) => Lower(c, CliLevel.User)),
        Reads("help", "help [<command>]", "describe the commands that begin so, or all", CliLevel.User,
            (_, w) => Help(w)),
        Local("prompt", "prompt", "keep the session open, and print a prompt", CliLevel.User, Prompt),
        Local("quit", "quit", "end this session", CliLevel.User, (_, _) => CliReply.Done),
    ]);

    /// <summary>
    /// The commands in the full help. As in HAProxy, those that work only after a mode is turned on are hidden.
    /// </summary>
    private static Command[] Shown =>
        [.. All.Where(c => c.Words is not ("experimental-mode" or "expert-mode" or "set var")).Except(Newer)];

    private static string[] Always => ["help", "prompt", "quit"];

    /// <summary>Runs one command.</summary>
    public static CliReply Run(CliContext context, string[] words) => Run(context, words, context.Plane.Cli.Replica);

    /// <summary>Runs a command without replicating it, because the other nodes already have it.</summary>
    internal static CliReply RunHere(CliContext context, string[] words) => Run(context, words, null);

    private static CliReply? OfExtension(CliContext context, string[] words) =>
        context.Plane.Extensions.Select(e => e.Run(context, words)).FirstOrDefault(static r => r is not null);

    private static CliReply Run(CliContext context, string[] words, RuntimeReplica? replica)
    {
        var found =
            All.FirstOrDefault(
                c => words.Length >= c.Path.Length && c.Path.AsSpan().SequenceEqual(words.AsSpan(0, c.Path.Length)));
        if (found is null)
        {
            return OfExtension(context, words) ?? CliReply.Note(Unknown(words).TrimEnd('\n'));
        }

        if (context.Session.Level < found.Level)
        {
            return CliReply.Error("Permission denied");
        }

        if (found.Path is ["set" or "add" or "commit", "ssl", ..] && CliCertificates.WithoutOpenSsl is { } refusal)
        {
            return refusal;
        }

        if (found.Path is [_, "ssl", ..] or ["acme", ..])
        {
            words = Array.ConvertAll(words, context.Plane.State.Config.Certificates.WithoutAlias);
        }

        try
        {
            if (replica is not null && found.Describe is { } describe)
            {
                return replica.Run(context, words, found.Run, describe);
            }

            return found.Run(context, words);
        }
        catch (Exception e)
        {
            // An exception in one command must not terminate the process with all its connections.
            context.Plane.State.ReportInternalError($"Internal error in the command '{found.Words}': {e}");
            return CliReply.Error($"Internal error: {e.Message}");
        }
    }

    private static Command Reads(
        string words, string usage, string help, CliLevel level, Func<CliContext, string[], CliReply> run) =>
        new(words, usage, help, level, run, CliScope.Reads, null);

    private static Command Local(
        string words, string usage, string help, CliLevel level, Func<CliContext, string[], CliReply> run) =>
        new(words, usage, help, level, run, CliScope.Local, null);

    private static Command Replicated(
        string words, string usage, string help, CliLevel level, Func<CliContext, string[], CliReply> run,
        Describer describe) => new(words, usage, help, level, run, CliScope.Replicated, describe);

    private static string At(string[] words, int i) => i < words.Length ? words[i] : "";

    private static CliReply Lower(CliContext c, CliLevel level)
    {
        c.Session.Level = (CliLevel)Math.Min((int)c.Session.Level, (int)level);
        return CliReply.Done;
    }

    private static CliReply Prompt(CliContext c, string[] words)
    {
        c.Session.SetPrompt(words);
        return CliReply.Done;
    }

    /// <summary>
    /// Sorts the commands alphabetically, as HAProxy lists them. The commands help, prompt and quit come last.
    /// </summary>
    private static Command[] Sorted(Command[] commands) =>
        [.. commands.OrderBy(c => Always.Contains(c.Words)).ThenBy(c => c.Words, StringComparer.Ordinal)];

    private static CliReply Help(string[] words)
    {
        var wanted = words.Length > 1 ? Matching(words[1..]) : Shown;
        return new CliReply(List("Commands at this level:", wanted));
    }

    private static string Unknown(string[] words)
    {
        int lengthIn34 = words switch
        {
            ["add" or "del" or "publish" or "unpublish", "backend", ..] => 2,
            ["add" or "del" or "show", "ssl", "jwt", ..] => 3,
            _ => 0,
        };
        if (lengthIn34 > 0)
        {
            return $"Unknown command: '{string.Join(' ', words[..lengthIn34])}' of HAProxy 3.4 is not supported yet.";
        }

        // Input that shares no letter with any command gets no suggestions.
        string text = string.Concat(words);
        var near = All.Any(c => c.Words.AsSpan().IndexOfAny(text) >= 0) ? Matching(words) : [];
        if (near.Count == 0)
        {
            return List("Unknown command. These are the commands at this level:", Shown);
        }

        return List("Unknown command. These commands are similar:", near);
    }

    private static string List(string title, IReadOnlyList<Command> commands)
    {
        var s = new StringBuilder(title).Append('\n');
        foreach (var c in commands.Concat(All.Where(a => Always.Contains(a.Words))).Distinct())
        {
            s.Append("  ").Append(c.Usage.PadRight(40)).Append(": ").Append(c.Help).Append('\n');
        }

        return s.ToString();
    }

    /// <summary>
    /// Returns the commands that begin with these words, or else those with the smallest edit distance.
    /// </summary>
    private static IReadOnlyList<Command> Matching(string[] words)
    {
        string text = string.Join(' ', words);
        var begin = All.Where(c => c.Words.StartsWith(text, StringComparison.Ordinal)).ToList();
        if (begin.Count > 0)
        {
            return begin;
        }

        return [.. All.Except(Newer).Select(c => (Command: c, Distance: Distance(c.Path, words)))
            .OrderBy(x => x.Distance).Take(MaxSuggestions)
            .Select(x => x.Command)];
    }

    /// <summary>Returns the edit distance between a command and the same number of leading input words.</summary>
    private static int Distance(string[] path, string[] words)
    {
        string a = string.Join(' ', path), b = string.Join(' ', words.Take(path.Length));
        int[] previous = [.. Enumerable.Range(0, b.Length + 1)];
        for (int i = 1; i <= a.Length; i++)
        {
            var row = new int[b.Length + 1];
            row[0] = i;
            for (int j = 1; j <= b.Length; j++)
            {
                row[j] =
                    Math.Min(Math.Min(row[j - 1], previous[j]) + 1, previous[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1));
            }

            previous = row;
        }

        return previous[^1];
    }
}
