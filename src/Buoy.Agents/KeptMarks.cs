using System.Globalization;
using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>
/// Files that name the balancers which are kept for old connections, and so have no pid file. A daemon that is killed
/// leaves them listening: when the address comes back they would take a share of new connections, by their old files.
/// </summary>
internal sealed class KeptMarks(EventLoop loop, string folder, Action<string> log)
{
    private const string FileEnd = ".kept";
    private const int SigUsr1 = 10;
    private bool _looked;

    public void Set(int pid) => Try(() =>
    {
        Directory.CreateDirectory(folder);
        File.WriteAllText(PathOf(pid), pid.ToString(CultureInfo.InvariantCulture));
    });

    public void Remove(int pid) => Try(() => File.Delete(PathOf(pid)));

    /// <summary>
    /// The first call stops those of a former daemon softly, unless a <see cref="DrainKeeper"/> looks after them.
    /// </summary>
    public void EndLeftovers()
    {
        if (_looked)
        {
            return;
        }

        _looked = true;
        Try(() =>
        {
            var watched = KeptDrain.All(folder).SelectMany(static k => k.Balancers).Select(PathOf);
            foreach (string file in Directory.GetFiles(folder, "balancer-*" + FileEnd).Except(watched))
            {
                using var left = BalancerProcess.Adopt(loop, file, ["-db"], int.MaxValue);
                if (left is not null && left.Signal(SigUsr1))
                {
                    log($"a former daemon left a balancer (process {left.Pid}): it takes no more connections");
                }

                File.Delete(file);
            }
        });
    }

    private string PathOf(int pid) => Path.Combine(folder, FormattableString.Invariant($"balancer-{pid}{FileEnd}"));

    private void Try(Action action)
    {
        try
        {
            action();
        }
        catch (DirectoryNotFoundException)
        {
            // Without the folder there are no files.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log(e.Message);
        }
    }
}
