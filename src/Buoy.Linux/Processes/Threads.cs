using System.Net.Sockets;

namespace Buoy.Linux.Processes;

/// <summary>The kernel has refused a thread. .NET reports that as a lack of memory.</summary>
public sealed class ThreadShortageException(string name) : IOException(
    $"no thread can be started for '{name}': there is a shortage of threads (see TasksMax, pids.max and ulimit -u)");

/// <summary>
/// Starts every thread of the program. Another program can use up the machine's threads at any time, and that must not
/// end a process that serves.
/// </summary>
public static class Threads
{
    /// <summary>The size of the runtime's pool. Work that can block in numbers uses <see cref="Run"/>.</summary>
    private const int PoolSize = 6;

    /// <summary>The runtime's threads that watch the pool, the timers, the sockets and the signals.</summary>
    private const int ServiceThreads = 4;

    private const int RetryMs = 100;
    private static Action<string>? s_warn;

    /// <summary>
    /// Returns what a child of this program has printed. If its runtime gets no first thread, it exits with 255 and
    /// prints nothing, so this names the cause.
    /// </summary>
    public static string OutputOfChild(int exitCode, string output) => (exitCode, output) is (255, "")
        ? "the program could not start, as happens in a shortage of threads" : output;

    /// <summary>Whether a message, perhaps that of another process, names a shortage.</summary>
    public static bool IsShortage(string message) => message.Contains("shortage of threads", StringComparison.Ordinal);

    /// <summary>Starts a thread without which a process cannot begin.</summary>
    /// <exception cref="ThreadShortageException"/>
    public static Thread Start(string name, Action work, int stackBytes = 0)
    {
        try
        {
            var thread = new Thread(work.Invoke, stackBytes) { Name = name, IsBackground = true };
            thread.Start();
            return thread;
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            throw new ThreadShortageException(name);
        }
    }

    /// <summary>
    /// Starts a thread in a process that serves already. In a shortage it starts as soon as that is over, so the work
    /// is late but not lost. The task completes when the work has ended.
    /// </summary>
    public static async Task StartWhenPossible(string name, Action work, int stackBytes = 0)
    {
        var ended = new TaskCompletionSource();
        if (Refusal() is { } reason)
        {
            s_warn?.Invoke($"{reason}; it starts when one is free");
            do
            {
                await Task.Delay(RetryMs).ConfigureAwait(false);
            }
            while (Refusal() is not null);
        }

        await ended.Task.ConfigureAwait(false);

        string? Refusal()
        {
            try
            {
                _ = Start(name, work + ended.SetResult, stackBytes);
                return null;
            }
            catch (ThreadShortageException e)
            {
                return e.Message;
            }
        }
    }

    /// <summary>
    /// Runs work that blocks on a thread of its own. In a shortage the task fails with a
    /// <see cref="ThreadShortageException"/>.
    /// </summary>
    public static Task<T> Run<T>(string name, Func<T> work)
    {
        var task = new Task<T>(work);
        try
        {
            _ = Start(name, () => task.RunSynchronously(TaskScheduler.Default));
            return task;
        }
        catch (ThreadShortageException e)
        {
            return Task.FromException<T>(e);
        }
    }

    /// <summary>
    /// Starts all threads that the runtime would start on demand: those of its pool, its timers and its sockets. It
    /// aborts the process if it cannot get one later. The pool no longer grows, and Buoy.csproj keeps it from
    /// shrinking. Its threads get the caller's priority.
    /// </summary>
    /// <param name="warn">Receives a line, on any thread, for each thread that has to wait.</param>
    /// <exception cref="ThreadShortageException"/>
    public static void Reserve(Action<string> warn)
    {
        s_warn = warn;
        try
        {
            RequireFree(PoolSize + ServiceThreads);
            FillPool();
            Task.Delay(1).Wait();
            using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
            _ = socket.ReceiveAsync(new byte[1]);
        }
        catch (Exception e) when (e is OutOfMemoryException or TypeInitializationException)
        {
            throw new ThreadShortageException("the runtime");
        }
    }

    /// <summary>Finds a shortage before the runtime does, which would abort.</summary>
    private static void RequireFree(int count)
    {
        var enough = new TaskCompletionSource();
        List<Thread> held = [];
        try
        {
            while (held.Count < count)
            {
                held.Add(Start("the runtime", enough.Task.Wait));
            }
        }
        finally
        {
            enough.SetResult();
            held.ForEach(static thread => thread.Join());
        }
    }

    private static void FillPool()
    {
        _ = ThreadPool.SetMinThreads(PoolSize, 1);
        _ = ThreadPool.SetMaxThreads(PoolSize, 1);

        // Each item keeps its thread until all exist. A thread that is busy with earlier work counts too.
        var full = new TaskCompletionSource();
        for (int i = 0; i < PoolSize; i++)
        {
            _ = ThreadPool.UnsafeQueueUserWorkItem(static task => task.Wait(), full.Task, preferLocal: false);
        }

        SpinWait.SpinUntil(static () => ThreadPool.ThreadCount >= PoolSize);
        full.SetResult();
    }
}
