using System.Globalization;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Balancer.Host;

/// <summary>
/// The settings that a master passes to a worker. A process with threads cannot fork, so the master starts this program
/// again with <see cref="Variable"/> in its environment. The worker reports on a pipe when it listens, accepts runtime
/// API connections over a socket pair, and exits when that pair closes.
/// </summary>
/// <param name="Master">
/// The master's process ID. Start-up messages show it, because HAProxy parses its configuration before it forks.
/// </param>
/// <param name="Channel">The worker's end of its socket pair.</param>
/// <param name="Report">The pipe to which the worker writes its <see cref="WorkerReport"/>.</param>
/// <param name="Former">
/// The master's end of the former worker's pair, to fetch its listening sockets; or <see cref="NoFormer"/>, or
/// <see cref="FromCommandLine"/>.
/// </param>
/// <param name="Detach">Whether the worker detaches from the standard streams once it runs (daemon mode).</param>
/// <param name="MasterSocket">The inherited descriptor of the master CLI, which the worker closes, or -1.</param>
internal sealed record WorkerRole(int Master, int Channel, int Report, int Former, bool Detach, int MasterSocket)
{
    /// <summary>There is no previous worker whose sockets could be fetched.</summary>
    public const int NoFormer = -1;

    /// <summary>
    /// This is the first worker, which fetches sockets from the process that <c>-x</c> names, if any.
    /// </summary>
    public const int FromCommandLine = -2;

    /// <summary>The environment variable: the fields above as numbers, separated by commas.</summary>
    public const string Variable = "BUOY_WORKER";

    private bool _reported;

    /// <summary>Reads this process's role from the environment. Returns null if it is not a worker.</summary>
    public static WorkerRole? Read()
    {
        if (Environment.GetEnvironmentVariable(Variable) is not { } text)
        {
            return null;
        }

        Environment.SetEnvironmentVariable(Variable, null);
        int[] n = [.. text.Split(',').Select(t => int.Parse(t, CultureInfo.InvariantCulture))];
        var role = new WorkerRole(n[0], n[1], n[2], n[3], n[4] != 0, n[5]);
        foreach (int fd in (int[])[role.Channel, role.Report, role.Former])
        {
            if (fd >= 0)
            {
                _ = DescriptorPassing.SetInheritable(fd, false);
            }
        }

        if (role.MasterSocket >= 0)
        {
            ProcessControl.Close(role.MasterSocket);
        }

        return role;
    }

    /// <inheritdoc/>
    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture, $"{Master},{Channel},{Report},{Former},{(Detach ? 1 : 0)},{MasterSocket}");

    /// <summary>
    /// Reports to the master that connections are being accepted, with the settings that the master needs.
    /// </summary>
    public void ReportReady(BalancerConfig config, int nullDescriptor, string messages)
    {
        if (Detach)
        {
            ProcessControl.DetachStandardStreams(nullDescriptor);
        }

        var report = new WorkerReport(
            config.Global.MaxReloads, config.Global.NoExitOnFailure, config.Programs,
            config.Programs.Count == 0 ? [] : ProgramVariables(config.Global));
        Send(report.Write(messages));
    }

    /// <summary>The process is about to exit. If it never got ready, the master learns why.</summary>
    public void ReportFailed(string messages) => Send(WorkerReport.Failure(messages));

    private void Send(byte[] report)
    {
        if (!_reported)
        {
            _reported = true;
            ProcessControl.Write(Report, report);
            ProcessControl.Close(Report);
        }
    }

    /// <summary>
    /// Returns the environment for programs: this process's own, as changed by <c>setenv</c> and the like, and
    /// HAPROXY_CLI with the stats sockets.
    /// </summary>
    private static List<string> ProgramVariables(GlobalConfig global)
    {
        const string Sockets = "HAPROXY_CLI";
        var all = ProcessEnvironment.Inherited(except: Sockets);
        all.Add($"{Sockets}={string.Join(';', global.StatsSockets.Select(s => Named(ByteText.ToSystem(s.Text))))}");
        return all;
    }

    /// <summary>A socket's address with its family, as programs expect it in their environment.</summary>
    public static string Named(string address) => address.StartsWith('/') ? "unix@" + address : address;
}
