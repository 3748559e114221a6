using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Shell.Cluster;

/// <summary>A connection to this node's daemon. It is opened on the first call.</summary>
/// <param name="socket">The path of the control socket, or null for the default.</param>
/// <param name="patience">How long to wait for a response. Zero means no limit.</param>
public sealed class ControlConnection(string? socket, TimeSpan patience = default) : IDisposable
{
    private ControlClient? _client;
    private string? _warned;

    /// <summary>Inside the daemon's own process, the way to its loop. No socket is opened then.</summary>
    public DaemonCall? InProcess { get; init; }

    /// <summary>Returns another connection to the same daemon, for calls that run side by side.</summary>
    public ControlConnection Another(TimeSpan itsPatience) => new(socket, itsPatience) { InProcess = InProcess };

    /// <summary>Returns an error's message. If the daemon is not running, the message includes what to do.</summary>
    public static string Explain(CibException e)
    {
        if (e.Status == ControlStatus.NotConnected)
        {
            return ControlClient.Absence() ?? e.Message;
        }

        return e.Message;
    }

    /// <summary>Whether the daemon can be reached.</summary>
    public bool IsUp => InProcess is not null || (_client ??= ControlClient.TryConnect(socket, patience)) is not null;

    /// <summary>
    /// Calls a command and returns its output. Throws <see cref="CibException"/> with the daemon's status and message.
    /// </summary>
    public string Call(string command, string? body = null, params (string Name, string Value)[] arguments)
    {
        var response = Request(command, body, arguments);
        if (response.Status != ControlStatus.Ok)
        {
            throw new CibException(response.Status, response.Error!);
        }

        return response.Output;
    }

    /// <summary>Calls a command and returns the whole response. After a failure it has an error to show.</summary>
    public ControlResponse Request(string command, string? body = null, params (string Name, string Value)[] arguments)
    {
        if (!IsUp)
        {
            return new(ControlStatus.NotConnected, "", "Transport endpoint is not connected");
        }

        var request = new ControlRequest(command, arguments.ToDictionary(), body);
        var r = InProcess?.Invoke(request, patience) ?? _client!.Call(request);
        if (r is { Status: ControlStatus.Ok, Error.Length: > 0 } && r.Error != _warned)
        {
            // One command line can make several changes, so the same warning is printed only once.
            _warned = r.Error;
            Console.Error.Write($"WARNING: {Terminal.TerminalSecrets.ForErrors(r.Error)}\n");
        }

        if (r.Status != ControlStatus.Ok)
        {
            return r with { Error = Terminal.TerminalSecrets.ForErrors(r.Error ?? $"{command} failed") };
        }

        return r;
    }

    /// <summary>
    /// Calls a command whose result is optional. Returns null if the daemon does not know the command, because during a
    /// rolling upgrade the daemon may be older than the tool.
    /// </summary>
    public string? CallIfKnown(string command)
    {
        try
        {
            return Call(command);
        }
        catch (CibException e) when (e.Status is ControlStatus.Usage or ControlStatus.NotSupported)
        {
            return null;
        }
    }

    /// <summary>Returns the daemon's report on membership and quorum.</summary>
    public MembershipReport Membership() =>
        JsonSerializer.Deserialize(Call(ControlCommand.Membership), ControlJson.Default.MembershipReport)
            ?? throw new CibException(ControlStatus.Error, "the daemon's membership report is empty");

    /// <inheritdoc/>
    public void Dispose() => _client?.Dispose();
}
