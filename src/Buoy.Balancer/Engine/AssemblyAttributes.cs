using System.Runtime.CompilerServices;

[assembly: InternalsVisibleTo("Buoy.Balancer.Tests")]
[assembly: InternalsVisibleTo("Buoy.Replication.Tests")]
[module: SkipLocalsInit]
