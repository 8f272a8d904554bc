select city, sum(amount) as total from sales group by city
