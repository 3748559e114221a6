using System.Net;
using Buoy.Linux;
using Buoy.Network.Announcing;

namespace Buoy.Agents.Announcing;

/// <summary>
/// Runs <c>announce_command prepare|claim|observe ADDRESS</c> at the times that <see cref="ProviderCalls"/> decides.
/// </summary>
internal sealed class CommandAnnouncer : IAnnouncer
{
    /// <summary>Providers need seconds for a claim, and a few of them a minute.</summary>
    private const int TimeoutMs = 20_000, ClaimTimeoutMs = 90_000;

    private readonly ProviderCalls _calls = new();
    private readonly EventLoop _loop;
    private readonly AgentExecutorOptions _options;
    private readonly string _resource, _command;
    private readonly IPAddress _address;
    private readonly Action _changed;
    private EventLoop.LoopTimer? _timer;
    private ProcessRun? _run;
    private string? _logged;

    /// <param name="changed">Called when <see cref="IsAnnounced"/> or <see cref="Obstacle"/> may have changed.</param>
    public CommandAnnouncer(
        EventLoop loop, AgentExecutorOptions options, string resource, string command, IPAddress address,
        Action changed)
    {
        _loop = loop;
        _options = options;
        _resource = resource;
        _command = command;
        _address = address;
        _changed = changed;
        Plan();
    }

    public bool IsAnnounced => _calls.IsAnnounced;

    /// <inheritdoc cref="ProviderCalls.Obstacle"/>
    public string? Obstacle => _calls.Obstacle;

    public void Claim(ulong epoch)
    {
        _calls.Claim(EventLoop.Now);
        Plan();
    }

    public void Withdraw()
    {
        _calls.Withdraw(EventLoop.Now);
        Plan();
    }

    public void Repair()
    {
        // There is no local state to repair. The provider holds all of it, and the observe call checks it.
    }

    public void Dispose()
    {
        _timer?.Cancel();
        _run?.Abort();
        _run = null;
    }

    private void Plan()
    {
        Dispose();
        _timer = _loop.Schedule(Math.Max(0, _calls.NextAt - EventLoop.Now), Run);
    }

    private void Run()
    {
        if (_calls.Begin(EventLoop.Now) is not { } call)
        {
            Plan();
            return;
        }

        string word = call.ToString().ToLowerInvariant();
        int timeout = call == ProviderCall.Claim ? ClaimTimeoutMs : TimeoutMs;

        // systemd gives a system service no HOME, and providers' programs look for their settings there.
        var environment = AgentEnvironment.WithPath(_options);
        _ = environment.TryAdd("HOME", Environment.GetFolderPath(
            Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify));
        try
        {
            _run = ProcessRun.Start(_loop, "/bin/sh", ["-c", $"{_command} \"$@\"", "sh", word, $"{_address}"],
                AgentEnvironment.Lines(environment), timeout, static (_, _) => { }, r =>
                {
                    if (r.Aborted)
                    {
                        return;
                    }

                    if (r.TimedOut)
                    {
                        End(word, null, $"no end within {timeout / 1000} s");
                    }
                    else
                    {
                        End(word, r.End.Code, r.Errors.LastOrDefault() ?? $"exit status {r.End.Code}");
                    }
                });
        }
        catch (LinuxException e)
        {
            End(word, null, e.Message);
        }
    }

    private void End(string word, int? status, string why)
    {
        _run = null;
        string? line = (word, status) switch
        {
            ("claim", 0) => $"the provider has moved {_address} to this node",
            ("observe", ProviderCalls.Elsewhere) => $"the provider has {_address} elsewhere: it is claimed again",
            (_, 0) => null,
            _ => $"announce_command {word}: {why}",
        };

        // An API that is down for hours is logged once.
        if (line is not null && (line != _logged || status == 0))
        {
            _options.Log(new AgentLogLine(_resource, "announce", status != 0, line));
        }

        _logged = line;
        _calls.End(status, line ?? "", EventLoop.Now);
        Plan();
        _changed();
    }
}
