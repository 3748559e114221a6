// Worlds are worlds of their own and mostly wait: several run at a time, on any machine.
[assembly: Xunit.v3.Parallelization(MaxThreads = 4)]
